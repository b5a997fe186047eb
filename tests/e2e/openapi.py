"""Holds what a node answers against docs/openapi.yaml. A member that the document does not name is a mistake, too."""
from __future__ import annotations

import json
from pathlib import Path

import yaml
from jsonschema import Draft202012Validator

from lab.coord import CoordNode
from tests.e2e.scenario import Stage

DOCUMENT = Path(__file__).resolve().parent.parent.parent / "docs/openapi.yaml"


def closed(part: object) -> object:
    if isinstance(part, list):
        return [closed(each) for each in part]
    if not isinstance(part, dict):
        return part
    return {**({"additionalProperties": False} if "properties" in part else {}), **{key: closed(value) for key, value in part.items()}}


def mistakes(node: CoordNode) -> list[str]:
    """In all that a GET tells of the cluster, its services, and its last operations and drills."""
    document = closed(yaml.load(DOCUMENT.read_text(encoding="utf-8"), yaml.CSafeLoader))
    found = set()

    def get(path: str, **names: object) -> dict:
        code, text = node.get(path.format(**names))
        if code != 200:  # an error fits the document too, and would leave the real answer unchecked
            found.add(f"{path}: {code} {text[:200]}")
        response = document["paths"][path]["get"]["responses"][str(code)]
        if "$ref" in response:
            response = document["components"]["responses"][response["$ref"].rpartition("/")[2]]
        schema, body = response["content"]["application/json"]["schema"], json.loads(text)
        for error in Draft202012Validator({**schema, "components": document["components"]}).iter_errors(body):
            for cause in [each for each in error.context if each.path or each.validator != "type"] or [error]:
                found.add(f"{path}: {'.'.join(key for key in cause.absolute_path if isinstance(key, str))}: {cause.message[:200]}")
        return body

    get("/v1/members")
    get("/v1/events")
    operations = [each["id"] for each in get("/v1/incidents").get("incidents", [])[:3]]
    for service in get("/v1/status").get("services", [])[:2]:
        get("/v1/services/{service}/why", service=service["name"])
        get("/v1/services/{service}/plan", service=service["name"])
        if service["drill"] is not None:
            get("/v1/incidents/{id}", id=service["drill"]["id"])
    for number in operations:
        get("/v1/operations/{id}", id=number)
        get("/v1/incidents/{id}", id=number)
    return sorted(found)


def answers_as_documented(stage: Stage, site: str) -> None:
    found = mistakes(stage.lab.node(site))
    stage.expect(not found, "\n  ".join([f"{site} answers as docs/openapi.yaml says", *found]))
