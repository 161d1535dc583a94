/*
 * Neo4j's codes for our errors (session.h). Drivers retry a TransientError, so only an error that has certainly
 * committed nothing may be one, or one whose retry has the same operation id.
 */
#include "host/access/access.h"
#include "host/bolt/session.h"
#include "platform/reason.h"
#include <stdio.h>

#define CLIENT(name)    "Neo.ClientError." name
#define TRANSIENT(name) "Neo.TransientError." name
#define DETAIL(name)    .detail = "detail", .value = name
#define VIOLATION       CLIENT("Schema.ConstraintValidationFailed")

/* The first row that fits applies. Programs catch these documented codes, so they stay even where Neo4j has finer ones. */
static const struct {
    sluice_status status;
    pf_reason reason; /* NONE: any */
    const char *code;
    const char *detail, *value; /* a member of the details; NULL: any */
} codes[] = {
    {SLUICE_WRITE_CONFLICT, .code = TRANSIENT("Transaction.Outdated")},
    {SLUICE_READ_SET_CHANGED, .code = TRANSIENT("Transaction.Outdated")},
    {SLUICE_REBASE_EXHAUSTED, .code = TRANSIENT("Transaction.Outdated")},
    {SLUICE_LIVE_WRITER_CONTENTION, .code = TRANSIENT("Transaction.LockAcquisitionTimeout")},
    {SLUICE_WRITER_BUSY, .detail = "role", .value = "standby", .code = BOLT_BOOKMARK_TIMEOUT},
    {SLUICE_WRITER_BUSY, .code = BOLT_UNAVAILABLE},
    {SLUICE_FENCED, .detail = "role", .code = CLIENT("Cluster.NotALeader")},
    {SLUICE_QUEUE_FULL, .code = TRANSIENT("Request.NoThreadsAvailable")},
    {SLUICE_INPUT_SYNTAX, .detail = "class", .value = "SemanticError", .code = CLIENT("Statement.SemanticError")},
    {SLUICE_INPUT_SYNTAX, DETAIL("ProcedureNotFound"), .code = CLIENT("Procedure.ProcedureNotFound")},
    {SLUICE_INPUT_SYNTAX, .detail = "class", .value = "ProcedureError",
     .code = CLIENT("Procedure.ProcedureCallFailed")},
    {SLUICE_INPUT_SYNTAX, DETAIL("AdministrationCommand"),
     .code = CLIENT("Statement.UnsupportedAdministrationCommand")},
    {SLUICE_INPUT_SYNTAX, .code = CLIENT("Statement.SyntaxError")},
    {SLUICE_USAGE, .detail = "class", .value = "ParameterMissing", .code = CLIENT("Statement.ParameterMissing")},
    {SLUICE_USAGE, .code = CLIENT("Statement.ArgumentError")},
    {SLUICE_INVALID_NAME, .code = CLIENT("Statement.ArgumentError")},
    {SLUICE_CONSTRAINT_TYPE, .detail = "class", .value = "TypeError", .code = CLIENT("Statement.TypeError")},
    {SLUICE_CONSTRAINT_TYPE, .detail = "class", .value = "ArgumentError", .code = CLIENT("Statement.ArgumentError")},
    {SLUICE_CONSTRAINT_TYPE, .detail = "class", .value = "ArithmeticError",
     .code = CLIENT("Statement.ArithmeticError")},
    {SLUICE_CONSTRAINT_TYPE, .code = VIOLATION},
    {SLUICE_CONSTRAINT_NULL, .code = VIOLATION},
    {SLUICE_CONSTRAINT_UNIQUE, .code = VIOLATION},
    {SLUICE_CONSTRAINT_ENDPOINT, .code = VIOLATION},
    {SLUICE_CONSTRAINT_CARDINALITY, .code = VIOLATION},
    {SLUICE_CONSTRAINT_CHECK, .code = VIOLATION},
    {SLUICE_KEY_CONFLICT, .code = VIOLATION},
    {SLUICE_NOT_FOUND, PF_REASON_NO_BRANCH, .code = CLIENT("Database.DatabaseNotFound")},
    {SLUICE_NOT_FOUND, PF_REASON_NO_COMMIT, .code = CLIENT("Database.DatabaseNotFound")},
    {SLUICE_NOT_FOUND, .detail = "database_exists", .code = CLIENT("Database.DatabaseNotFound")},
    {SLUICE_NOT_FOUND, DETAIL("IndexNotFound"), .code = "Neo.DatabaseError.Schema.IndexDropFailed"},
    {SLUICE_NOT_FOUND, .code = CLIENT("Statement.EntityNotFound")},
    {SLUICE_ALREADY_EXISTS, .detail = "database_exists", .code = CLIENT("Database.ExistingDatabaseFound")},
    {SLUICE_ALREADY_EXISTS, .code = CLIENT("Schema.EquivalentSchemaRuleAlreadyExists")},
    {SLUICE_PERMISSION, .code = CLIENT("Security.Forbidden")},
    {SLUICE_TIMEOUT, .code = CLIENT("Transaction.TransactionTimedOut")},
    {SLUICE_CANCELLED, .code = CLIENT("Transaction.Terminated")},
    {SLUICE_QUOTA, .code = CLIENT("Transaction.TransactionValidationFailed")},
    {SLUICE_IDEMPOTENCY_CONFLICT, .code = CLIENT("Transaction.TransactionValidationFailed")},
    {SLUICE_RESOURCE_LIMIT, .code = CLIENT("Transaction.TransactionValidationFailed")},
};

const char *bolt_code_of(const sluice_error *error, bool keyed)
{
    if ((keyed || error->committed == SLUICE_FALSE) && pf_has_detail(error, "copied", "false"))
        return BOLT_UNAVAILABLE;
    const bool is_unavailable =
        error->code == SLUICE_WRITER_BUSY || (error->code == SLUICE_FENCED && pf_has_detail(error, "role", NULL));
    if (error->committed != SLUICE_FALSE && !(keyed && is_unavailable))
        return "Neo.DatabaseError.Transaction.TransactionCommitFailed";
    if (host_is_unauthenticated(error))
        return BOLT_UNAUTHORIZED;
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (codes[i].status == error->code && (!codes[i].reason || pf_error_is(error, codes[i].reason)) &&
            (!codes[i].detail || pf_has_detail(error, codes[i].detail, codes[i].value)))
            return codes[i].code;
    return "Neo.DatabaseError.General.UnknownError";
}

/* A Bolt client has no flags to set. */
static const char *hint_of(const sluice_error *error)
{
    static const struct {
        pf_reason reason;
        const char *hint;
    } hints[] = {
        {PF_REASON_DEFAULT_BRANCH_DENIED,
         "use the database GRAPH/BRANCH, with a branch that the token's patterns match"},
        {PF_REASON_TIME_LIMIT, "narrow the pattern; EXPLAIN shows the plan"},
        {PF_REASON_MEMORY_LIMIT, "narrow the statement, or ask the host's operator for more memory"},
    };
    if (host_is_unauthenticated(error))
        return "log on with the graph's name as the user, and one of its tokens as the password";
    for (size_t i = 0; i < sizeof hints / sizeof *hints; i++)
        if (pf_error_is(error, hints[i].reason))
            return hints[i].hint;
    return error->hint;
}

/* Programs recognize a duplicate by these words. */
static const char *preface_of(const sluice_error *error)
{
    if (error->code == SLUICE_KEY_CONFLICT || error->code == SLUICE_CONSTRAINT_UNIQUE)
        return "one already exists with label and value: ";
    if (error->code == SLUICE_ALREADY_EXISTS && !pf_has_detail(error, "database_exists", NULL))
        return "There already exists an index or constraint: ";
    return "";
}

/* Programs find the text that they gave to apoc.util.validate by these words, and take all that follows for it. So the
 * excerpt of the statement, which qy_locate has appended, is left out. */
static void format_validation(const sluice_error *error, char *text, size_t size)
{
    size_t class_length = 0, line_length = 0, column_length = 0;
    const char *line = pf_detail(error, "line", &line_length), *column = pf_detail(error, "column", &column_length);
    const bool has_class = pf_detail(error, "class", &class_length) != NULL;
    const char *given = error->text + (has_class ? strnlen(error->text, class_length + strlen(": ")) : 0);
    char position[64] = "";
    if (line && column)
        (void)snprintf(position, sizeof position, " (line %.*s, column %.*s)", (int)line_length, line,
                       (int)column_length, column);
    const char *end = position[0] ? strstr(given, position) : NULL;
    (void)snprintf(text, size, "%s: %.*sa check failed%s. Caused by: java.lang.RuntimeException: %.*s",
                   sluice_status_name(error->code), (int)(given - error->text), error->text, position,
                   (int)(end ? (size_t)(end - given) : strlen(given)), given);
}

static void format_error(const sluice_error *error, char *text, size_t size)
{
    const char *hint = hint_of(error);
    const char *outcome = error->committed == SLUICE_FALSE  ? ""
                          : error->committed == SLUICE_TRUE ? "\nthe write was committed"
                                                            : "\nthe write may have been committed";
    const bool has_id = *outcome && error->operation_id[0];
    (void)snprintf(text, size, "%s: %s%s%s%s%s%s%s", sluice_status_name(error->code), preface_of(error),
                   error->text[0] ? error->text : error->message, outcome, has_id ? "; its operation id is " : "",
                   has_id ? error->operation_id : "", *hint ? "\nhint: " : "", hint);
}

void bolt_put_failure(st_json *json, const sluice_error *error, const char *code)
{
    char text[sizeof error->text + sizeof error->hint + 256];
    if (pf_error_is(error, PF_REASON_VALIDATION) && error->committed == SLUICE_FALSE)
        format_validation(error, text, sizeof text);
    else
        format_error(error, text, sizeof text);
    op_put_text(json, "code", code);
    op_put_text(json, "message", text);
}
