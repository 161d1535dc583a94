/*
 * The role that an operation needs, and the errors for a caller who lacks it.
 */
#include "host/access/access.h"
#include "ops/cypher/statement.h"
#include "ops/remote/origin.h"
#include "ops/table.h"
#include "platform/reason.h"

host_role host_role_of(const op_def *op)
{
    /* Any other write can discard history or change the schema, so a new one needs admin until it is listed. */
    static const op_def *const of_writers[] = {&op_load_def,
                                               &op_parts_begin_def,
                                               &op_parts_stage_def,
                                               &op_parts_renew_def,
                                               &op_parts_commit_def,
                                               &op_parts_end_def,
                                               &op_mutate_def,
                                               &op_query_write_def,
                                               &op_merge_def,
                                               &op_accept_push_def,
                                               &op_revert_def,
                                               &op_undo_def,
                                               &op_branch_create_def,
                                               &op_branch_delete_def,
                                               &op_checkpoint_create_def,
                                               &op_checkpoint_delete_def};
    for (size_t i = 0; i < sizeof of_writers / sizeof(const op_def *); i++)
        if (op == of_writers[i])
            return HOST_WRITER;
    return op->traits & OP_WRITES ? HOST_ADMIN : HOST_READER;
}

sluice_status host_check_role(host_role has, host_role needs, sluice_error *err)
{
    if (has == needs || (has > needs && has != HOST_OPERATOR))
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "this needs a token with the role %s, not %s", host_role_names[needs],
            host_role_names[has]);
    pf_hint(err, "ask the host's operator for one");
    return SLUICE_PERMISSION;
}

sluice_status host_fail_unauthenticated(const char *message, sluice_error *err)
{
    pf_fail(err, SLUICE_PERMISSION, "%s", message);
    pf_hint(err,
            "check the graph's name, and send one of its tokens: SLUICE_TOKEN, or the header Authorization: Bearer");
    pf_details(err, "{\"authenticated\":false}");
    return SLUICE_PERMISSION;
}

bool host_is_unauthenticated(const sluice_error *error)
{
    return error->code == SLUICE_PERMISSION && pf_has_detail(error, "authenticated", "false");
}
