/*
 * The sessions of operators, on a host with "manage_databases" (docs/guides/tenants.md). A database is a tenant.
 *
 *   operator.c   runs an operator's statement
 *   databases.c  the procedures that such a statement calls, and their requests to the supervisor
 *
 * An operator's statement is no job. It runs in the gateway on an empty graph, so it has no rows to reach. The supervisor
 * decides all the rest, as it does for HTTP (host/manage/manage.h): it checks the token, its own role and the continuous copy.
 *
 * The supervisor cannot undo a change, or make two at once. So these rules hold:
 *
 *   1. A procedure only records its change in the transaction. The gateway sends it at COMMIT, or outside a transaction
 *      when the statement has computed all its rows. A rollback, or any failure before that, leaves nothing to undo.
 *   2. A transaction has at most one change. No statement may follow it, because that would not see it.
 *   3. Once a change has been sent, an error says that it happened or may have, unless the supervisor has denied that.
 */
#ifndef HOST_BOLT_OPERATOR_H
#define HOST_BOLT_OPERATOR_H

#include "host/bolt/session.h"
#include "query/query.h"

#define BOLT_WHOLE_HOST "/" /* in place of a graph's name; no graph can have it */

typedef struct bolt_change { /* one allocation */
    const char *method;
    char database[API_NAME_BYTES];
    bool is_conditional; /* by IF NOT EXISTS or IF EXISTS */
    bool has_effect;     /* as the summary of its statement says */
    bool is_made;
    char params[];
} bolt_change;

/* ---- operator.c ---- */

/* For RUN, whose message it releases. The caller frees the result, also after a failure. */
sluice_status bolt_run_as_operator(bolt_session *session, const char *text, bolt_result *result);
sluice_status bolt_commit_as_operator(bolt_session *session);

/* ---- databases.c ---- */

#define BOLT_OPERATOR_PROCEDURES 4u
void bolt_make_operator_procedures(bolt_session *session, qy_procedure ret_procedures[BOLT_OPERATOR_PROCEDURES]);
/* Each takes the transaction's change, and sets its `has_effect`. The first changes nothing. */
sluice_status bolt_predict_change(bolt_session *session);
sluice_status bolt_make_change(bolt_session *session);
sluice_status bolt_refuse_second_change(bolt_session *session);

#endif
