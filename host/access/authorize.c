/*
 * What a token may do with a graph: its role, and its limits to branches (host/access/access.h).
 *
 * The decision uses only the request, so it cannot race with changes of the graph. That takes three rules:
 *
 *   - A commit id, generation or time is looked up in the history of the request's branch, and needs no right of its own.
 *   - Any other place is the name of a checkpoint or a branch. Both kinds of name are matched against the patterns.
 *   - A commit id in place of a branch finds the commit on any branch, so it needs the right to read them all.
 *
 * Only the graph shows whether X~1 is a name itself, or counts back from X. So the request needs a right to either, and
 * the runner checks the name that it finds (st_place_limit_names).
 *
 * A place hides a branch of the same name from `diff` and `show`, but not from `merge`. So a limited token creates no
 * checkpoint, and writes no branch whose name has the form of a place.
 *
 * A field is recognized by OP_BRANCH or the placeholder PLACE, unless `rules` lists it. An operation that names no
 * branch concerns all of them, as does a write that adds no commit to its branch.
 */
#include "host/access/access.h"
#include "ops/document.h"
#include "ops/table.h"
#include "platform/reason.h"
#include "platform/sabotage.h"
#include "store/feed/cursor.h"
#include "store/read/place.h"
#include "store/transfer/transfer.h"
#include <string.h>

#define TRANSACTION_NODES (UINT32_C(1) << 16)

typedef enum field_use {
    NO_BRANCH,
    READS,       /* a branch, main by default */
    WRITES,      /* likewise */
    STARTS,      /* READS, if a branch is created */
    MERGES,      /* READS, and WRITES if the source is deleted */
    PLACE,       /* optional, as are the following */
    CURSOR,      /* of a feed, or a place */
    TRANSACTION, /* its member "at" is a place */
    READS_ALL,   /* a flag */
    SHADOWS      /* a name that would hide a branch */
} field_use;

static const struct {
    const char *operation, *field;
    field_use use;
} rules[] = {
    {"branch_create", "name", WRITES},
    {"branch_create", "from", READS},
    {"branch_delete", "name", WRITES},
    {"checkpoint_create", "name", SHADOWS},
    {"checkpoint_create", "branch", READS},
    {"checkpoint_delete", "name", WRITES},
    {"load", "from", STARTS},
    {"import", "from", STARTS},
    {"parts_begin", "branch", WRITES},
    {"parts_stage", "branch", WRITES},
    {"parts_renew", "branch", WRITES},
    {"parts_end", "branch", WRITES},
    {"merge", "source", MERGES},
    {"diff", "from", PLACE},
    {"diff", "to", PLACE},
    {"show", "commit", PLACE},
    {"changes", "since", CURSOR},
    {"query", "transaction", TRANSACTION},
    {"log", "audit", READS_ALL},
};

static field_use use_of(const op_def *op, const op_field *field)
{
    char storage[OP_NAME_BYTES];
    const char *name = op_name(op, storage);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (strcmp(rules[i].field, field->name) == 0 && strcmp(rules[i].operation, name) == 0)
            return rules[i].use;
    if (field->traits & OP_BRANCH)
        return op->traits & OP_COMMITS ? WRITES : READS;
    return field->value && strcmp(field->value, "PLACE") == 0 ? PLACE : NO_BRANCH;
}

/* `pattern` ends with a newline. After a mismatch only the last star takes more, which bounds the work. */
static bool matches(const char *pattern, const char *name)
{
    const char *star = NULL, *taken = NULL;
    while (*name) {
        if (*pattern == '*') {
            star = ++pattern;
            taken = name;
        } else if (*pattern == *name && *pattern != '\n') {
            pattern++;
            name++;
        } else if (star) {
            pattern = star;
            name = ++taken;
        } else {
            return false;
        }
    }
    return pattern[strspn(pattern, "*")] == '\n';
}

bool host_patterns_allow(const char *patterns, const char *name)
{
    if (!patterns)
        return true;
    if (st_push_branch_parse(name, &(uint64_t){0}, &(pf_id){0})) /* it has the rows of another branch */
        return false;
    for (; *patterns; patterns = strchr(patterns, '\n') + 1)
        if (matches(patterns, name))
            return true;
    return false;
}

static sluice_status refuse(const char *hint, sluice_error *err)
{
    pf_hint(err, "%s", hint);
    pf_details(err, "{\"limited\":true}");
    return SLUICE_PERMISSION;
}

static sluice_status check_all(const host_token *token, bool writes, sluice_error *err)
{
    if (!token->branches && !(writes && token->write_branches))
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "this %s all branches, and the token is limited to some",
            writes ? "may change" : "reads");
    return refuse("ask the host's operator for a token without that limit", err);
}

static sluice_status check_name(const host_token *token, const char *name, bool writes, sluice_error *err)
{
    if (host_patterns_allow(token->branches, name) &&
        (!writes || host_patterns_allow(token->write_branches, name) || PF_SABOTAGE(write_limit_ignored)))
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_PERMISSION,
                    writes ? "the token may not write this branch or checkpoint"
                           : "the token may not read this branch or checkpoint",
                    "the token may not %s \"%.255s\"", writes ? "write" : "read", name);
    return refuse("name a branch that the token's patterns match", err);
}

static sluice_status check_branch(const host_token *token, const char *name, bool writes, sluice_error *err)
{
    pf_id commit;
    if (writes && name && st_place_is_literal(name)) {
        pf_fail(err, SLUICE_PERMISSION,
                "a token that is limited to branches may not write one whose name could mean a commit");
        return refuse("choose a name that is not head, a number, a time or a commit id", err);
    }
    if (!name || !token->branches || !pf_id_parse(name, &commit))
        return check_name(token, name ? name : ST_MAIN_BRANCH, writes, err);
    pf_fail(err, SLUICE_PERMISSION, "a commit id in place of a branch needs a token that reads all branches");
    return refuse("name the branch, and give the commit as --at", err);
}

static sluice_status check_place(const host_token *token, const char *place, sluice_error *err)
{
    char origin[ST_PLACE_BYTES];
    if (!place || st_place_is_literal(place))
        return SLUICE_OK;
    if (st_place_is_relative(place, origin) &&
        (st_place_is_literal(origin) || host_patterns_allow(token->branches, origin)))
        return SLUICE_OK;
    return check_name(token, place, false, err);
}

static sluice_status check_transaction(const host_token *token, const char *text, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    if (!text || !token->branches)
        return SLUICE_OK;
    sluice_status status = st_tree_parse(text, strlen(text), TRANSACTION_NODES, &tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX)
        return pf_fail(err, SLUICE_USAGE, "the transaction is not JSON: %s", problem);
    if (status == SLUICE_OK)
        status = check_place(token, op_member_text(st_tree_root(tree), "at"), err);
    st_tree_free(tree);
    return status;
}

static sluice_status check_field(const host_token *token, const op_call *call, field_use use, const op_value *value,
                                 sluice_error *err)
{
    st_cursor cursor;
    bool valid = false;
    switch (use) {
    case READS:
    case WRITES:
        return check_branch(token, value->text, use == WRITES, err);
    case STARTS:
        return value->given || op_given(call, "create-branch") ? check_branch(token, value->text, false, err)
                                                               : SLUICE_OK;
    case MERGES:
        return check_branch(token, value->text, op_given(call, "delete-source"), err);
    case CURSOR: /* the feed refuses the cursor of another branch */
        return value->text && st_cursor_parse(value->text, &cursor, &valid) ? SLUICE_OK
                                                                            : check_place(token, value->text, err);
    case PLACE:
        return check_place(token, value->text, err);
    case TRANSACTION:
        return check_transaction(token, value->text, err);
    case READS_ALL:
        return value->given ? check_all(token, false, err) : SLUICE_OK;
    case SHADOWS:
        pf_fail(err, SLUICE_PERMISSION, "a token that is limited to branches may not create a checkpoint");
        return refuse("create a branch at that commit instead", err);
    case NO_BRANCH:
        break;
    }
    return SLUICE_OK;
}

sluice_status host_authorize(const host_token *token, const op_call *call, sluice_error *err)
{
    const op_def *op = call->op;
    bool writes = op->traits & OP_WRITES;
    bool bounded = op == &op_branch_list_def || op == &op_checkpoint_list_def; /* names are no secret */
    PF_TRY(PF_SABOTAGE(role_not_checked) ? SLUICE_OK : host_check_role(token->role, host_role_of(op), err));
    if (!host_token_is_limited(token))
        return SLUICE_OK;
    for (uint32_t i = 0; op->fields[i].name; i++) {
        field_use use = use_of(op, &op->fields[i]);
        sluice_status status = check_field(token, call, use, &call->values[i], err);
        if (status == SLUICE_PERMISSION && !call->values[i].given && use != SHADOWS) {
            pf_hint(err, "--%s is main by default: give it a branch that the token's patterns match",
                    op->fields[i].name);
            if (strcmp(op->fields[i].name, "branch") == 0)
                pf_set_reason(err, PF_REASON_DEFAULT_BRANCH_DENIED);
        }
        PF_TRY(status);
        bounded |= use == (writes ? WRITES : READS);
    }
    return bounded ? SLUICE_OK : check_all(token, writes, err);
}
