"""Which failed tests `tests/run --again` runs once more, and what it makes of them."""
import contextlib
import io
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent.parent))
from tests.programs import Program  # noqa: E402
from tests.result import Result  # noqa: E402
from tests.runner import run_again  # noqa: E402


class SecondChance(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.ran = Path(folder.name) / "ran"

    def judge(self, script: str | None) -> tuple[Result, str]:
        alone = {} if script is None else dict.fromkeys(("net: one", "net: two"), ("sh", "-c", f"echo x >>{self.ran}; {script}"))
        printed = io.StringIO()
        with contextlib.redirect_stdout(printed):
            result = run_again(Result(passed=5, skipped=1, failed=["net: one", "net: two"], alone=alone))
        return result, printed.getvalue()

    def test_what_passes_by_itself_counts_as_passed_and_is_named(self) -> None:
        result, printed = self.judge("true")
        self.assertEqual(result.line(), "7 passed, 0 failed, 1 skipped")
        self.assertEqual(printed.count("unsteady: net: "), 2)
        self.assertEqual(self.ran.read_text(), "x\n", "one program with two failed tests runs once")

    def test_what_fails_again_has_failed(self) -> None:
        result, printed = self.judge("false")
        self.assertEqual((result.failed, printed), (["net: one", "net: two"], ""))

    def test_a_breach_has_no_second_chance(self) -> None:
        result, _ = self.judge(None)
        self.assertEqual(result.failed, ["net: one", "net: two"])

    def test_nor_has_a_failed_teardown_which_the_exit_code_does_not_show(self) -> None:
        program = Program("test_x", "test_x", ["true"])
        self.assertEqual(list(program.count(1, "[  FAILED  ] one\n").alone), ["test_x: one"])
        result = program.count(0, "[  ERROR   ] group\n")
        self.assertEqual((result.failed, result.alone), (["test_x: group"], {}))


if __name__ == "__main__":
    unittest.main()
