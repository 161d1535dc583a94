/*
 * The adapter of statements that write, alone or as a transaction.
 *
 * Its plan runs them on the base and commits their net effect as a mutation does: a small one is attached to its record
 * and arms nothing; a large one stages objects that nothing sees until a generation names them. One that grows the
 * schema also stages the schema's file, and is a generation of its own. Unless the schema is large
 * (store/schema/large.h), it makes the directories of its new tables and always arms.
 * Recovery never runs a statement. Undoing is forgetting. Truth table of what recovery finds:
 *
 * | intent    | in the branch's history   | read set      | what is done                                           |
 * |-----------|---------------------------|---------------|--------------------------------------------------------|
 * | none      | its commit                | -             | nothing: it is done (a small one, or retired)          |
 * | none      | not                       | -             | nothing: what was staged is orphaned (gc)              |
 * | armed     | not                       | -             | discard (never left by this adapter)                   |
 * | confirmed | its commit, equal delta   | -             | published: acknowledge, audit, retire                  |
 * | confirmed | its commit, another delta | -             | CORRUPT: everything is kept                            |
 * | confirmed | not                       | still valid   | roll forward the exact delta, with its schema          |
 * | confirmed | not                       | met by others | discard; the winners are untouched                     |
 * | any       | branch incarnation gone   | -             | discard                                                |
 */
#include "adapters/query/statement.h"
#include "adapters/registry.h"

const co_adapter ad_query = {
    .kind = "query",
    .version = 1,
    .arms = false,
    .replays = true,
    .reruns = true,
    .plan = ad_query_plan,
    .plan_text = ad_query_plan_text,
    .rehearse = ad_query_rehearse,
};
