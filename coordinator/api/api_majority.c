/* Whether the coordinators that would be left could decide a failover: there must be enough of them, and they must hear each other. */
#include "api/api_internal.h"

#include "base/text.h"
#include "core/membership.h"

static bool too_few_left(const struct state *s, site_id lost, char *why, size_t capacity)
{
    unsigned voters = member_voters(s, 0).count, left = 0;
    const char *silent = NULL;

    for (unsigned i = 0; i < NODES_MAX; i++) {
        const struct member *m = &s->members[i];

        if (!member_votes(m) || m->site == lost)
            continue;
        left += m->heard ? 1 : 0;
        if (!m->heard)
            silent = m->name;
    }
    text_set(why, capacity, "without %s %u of %u coordinators would be left, and no majority could decide: %s%s",
             state_site_name(s, lost), left, voters,
             silent != NULL ? "start coordd at " : "add a coordinator at another site", silent != NULL ? silent : "");
    return 2 * left <= voters;
}

static struct sentence say_cut(struct link_cut cut)
{
    struct sentence out;

    text_set(out.text, sizeof out.text, "%s does not reach %s: check the network from %s to %s", cut.from->name,
             cut.to->name, cut.from->name, cut.to->address);
    return out;
}

bool api_no_majority(const struct state *s, const struct links *links, site_id lost, char *why, size_t capacity)
{
    struct link_cut cut = links_first_cut(links, s, lost);

    if (too_few_left(s, lost, why, capacity))
        return true;
    if (cut.from == NULL || links_votes(links, s, lost) >= member_voters(s, 0).needed)
        return false;
    text_set(why, capacity, "without %s no leader could be elected, because %s", state_site_name(s, lost),
             say_cut(cut).text);
    return true;
}

/* Any cut counts. The next leader may be a node that does not hear the standby's, and a primary without a leader needs promises from all other sites. */
void api_judge_links(const struct state *s, const struct links *links, site_id primary, struct api_judgement *out)
{
    struct link_cut cut = links_first_cut(links, s, SITE_NONE);

    if (cut.from == NULL)
        return;
    api_say(out, API_WARNING, "primary %s; the loss of one node may stop the service, because %s does not reach %s",
            state_site_name(s, primary), cut.from->name, cut.to->name);
    api_way_out(out, "check the network from %s to %s", cut.from->name, cut.to->address);
}

void api_warn_of_links(const struct state *s, const struct api_node *node, struct json_t *warnings)
{
    struct link_cut cut = links_first_cut(&node->links, s, SITE_NONE);

    if (cut.from != NULL)
        json_append_text(warnings, say_cut(cut).text);
}
