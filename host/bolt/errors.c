/*
 * Neo4j's codes for our errors (session.h). Drivers retry a TransientError, so only an error that has certainly
 * committed nothing may be one.
 */
#include "host/bolt/session.h"
#include "host/socket/access.h"
#include <stdio.h>

#define CLIENT(name)    "Neo.ClientError." name
#define TRANSIENT(name) "Neo.TransientError." name
#define VIOLATION       CLIENT("Schema.ConstraintValidationFailed")

/* The first row that fits applies. */
static const struct {
    sluice_status status;
    const char *message; /* a part of it; "": any */
    const char *code;
} codes[] = {
    {SLUICE_WRITE_CONFLICT, "", TRANSIENT("Transaction.Outdated")},
    {SLUICE_READ_SET_CHANGED, "", TRANSIENT("Transaction.Outdated")},
    {SLUICE_REBASE_EXHAUSTED, "", TRANSIENT("Transaction.Outdated")},
    {SLUICE_LIVE_WRITER_CONTENTION, "", TRANSIENT("Transaction.LockAcquisitionTimeout")},
    {SLUICE_WRITER_BUSY, "", TRANSIENT("General.DatabaseUnavailable")},
    {SLUICE_QUEUE_FULL, "", TRANSIENT("Request.NoThreadsAvailable")},
    {SLUICE_INPUT_SYNTAX, "SemanticError:", CLIENT("Statement.SemanticError")},
    {SLUICE_INPUT_SYNTAX, "ProcedureNotFound", CLIENT("Procedure.ProcedureNotFound")},
    {SLUICE_INPUT_SYNTAX, "ProcedureError:", CLIENT("Procedure.ProcedureCallFailed")},
    {SLUICE_INPUT_SYNTAX, "", CLIENT("Statement.SyntaxError")},
    {SLUICE_USAGE, "ParameterMissing:", CLIENT("Statement.ParameterMissing")},
    {SLUICE_USAGE, "", CLIENT("Statement.ArgumentError")},
    {SLUICE_INVALID_NAME, "", CLIENT("Statement.ArgumentError")},
    {SLUICE_CONSTRAINT_TYPE, "TypeError:", CLIENT("Statement.TypeError")},
    {SLUICE_CONSTRAINT_TYPE, "ArgumentError:", CLIENT("Statement.ArgumentError")},
    {SLUICE_CONSTRAINT_TYPE, "ArithmeticError:", CLIENT("Statement.ArithmeticError")},
    {SLUICE_CONSTRAINT_TYPE, "", VIOLATION},
    {SLUICE_CONSTRAINT_NULL, "", VIOLATION},
    {SLUICE_CONSTRAINT_UNIQUE, "", VIOLATION},
    {SLUICE_CONSTRAINT_ENDPOINT, "", VIOLATION},
    {SLUICE_CONSTRAINT_CARDINALITY, "", VIOLATION},
    {SLUICE_CONSTRAINT_CHECK, "", VIOLATION},
    {SLUICE_KEY_CONFLICT, "", VIOLATION},
    {SLUICE_NOT_FOUND, "branch", CLIENT("Database.DatabaseNotFound")},
    {SLUICE_NOT_FOUND, "", CLIENT("Statement.EntityNotFound")},
    {SLUICE_ALREADY_EXISTS, "", CLIENT("Schema.EquivalentSchemaRuleAlreadyExists")},
    {SLUICE_PERMISSION, "", CLIENT("Security.Forbidden")},
    {SLUICE_TIMEOUT, "", CLIENT("Transaction.TransactionTimedOut")},
    {SLUICE_CANCELLED, "", CLIENT("Transaction.Terminated")},
    {SLUICE_QUOTA, "", CLIENT("Transaction.TransactionValidationFailed")},
    {SLUICE_RESOURCE_LIMIT, "", CLIENT("Transaction.TransactionValidationFailed")},
};

const char *bolt_code_of(const sluice_error *error)
{
    if (error->committed != SLUICE_FALSE)
        return "Neo.DatabaseError.Transaction.TransactionCommitFailed";
    if (host_is_unauthenticated(error))
        return BOLT_UNAUTHORIZED;
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (codes[i].status == error->code && strstr(error->message, codes[i].message))
            return codes[i].code;
    return "Neo.DatabaseError.General.UnknownError";
}

/* A Bolt client has no flags to set. */
static const char *hint_of(const sluice_error *error)
{
    static const char *const hints[][2] = {
        {"--branch is", "use the database GRAPH/BRANCH, with a branch that the token's patterns match"},
        {"--timeout", "narrow the pattern; EXPLAIN shows the plan"},
        {"--memory", "narrow the statement, or ask the host's operator for more memory"}};
    if (host_is_unauthenticated(error))
        return "log on with the graph's name as the user, and one of its tokens as the password";
    for (size_t i = 0; i < sizeof hints / sizeof *hints; i++)
        if (strstr(error->hint, hints[i][0]))
            return hints[i][1];
    return error->hint;
}

void bolt_put_failure(st_json *json, const sluice_error *error, const char *code)
{
    /* Object mappers recognize a duplicate by these words. */
    const bool duplicate = error->code == SLUICE_KEY_CONFLICT || error->code == SLUICE_CONSTRAINT_UNIQUE;
    const char *hint = hint_of(error);
    const char *outcome = error->committed == SLUICE_FALSE ? ""
                          : error->committed == SLUICE_TRUE
                              ? "\nthe write was committed; its operation id is "
                              : "\nthe write may have been committed; its operation id is ";
    char text[sizeof error->text + sizeof error->hint + 256];
    (void)snprintf(text, sizeof text, "%s: %s%s%s%s%s%s", sluice_status_name(error->code),
                   duplicate ? "one already exists with label and value: " : "",
                   error->text[0] ? error->text : error->message, outcome, *outcome ? error->operation_id : "",
                   *hint ? "\nhint: " : "", hint);
    op_put_text(json, "code", code);
    op_put_text(json, "message", text);
}
