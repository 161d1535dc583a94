/* See inspect.h. Where a keyword must occur, a search for it spares most statements the parser. */
#include "query/inspect.h"
#include "platform/reason.h"
#include "query/run/procedure_server.h"
#include "query/syntax/ast.h"
#include "store/format/utf8.h"

#define PARSE_BYTES ((size_t)512 << 20) /* no less than qy_prepare allows */

typedef struct facts {
    const char *explained_kind;
    bool describes_client, uses_graph;
} facts;

static const char *kind_of(const qy_query *query)
{
    const qy_branch *branch = query->branches.items;
    const qy_clause *first = branch->clauses.items[0];
    const bool defines =
        first->procedure ? first->procedure->access == QY_DEFINES : first->updates.count && first->updates.items->rule;
    return !query->writes ? "r" : defines ? "s" : qy_branch_return(branch) ? "rw" : "w";
}

static bool uses_graph(const qy_ast *ast)
{
    QY_EACH (branch, ast->query->branches)
        QY_EACH (each, branch->clauses) {
            const uint8_t kind = (*each)->kind;
            if (kind == QY_C_PROCEDURE ? !qy_works_on_system((*each)->procedure)
                                       : kind != QY_C_WITH && kind != QY_C_RETURN && kind != QY_C_UNWIND)
                return true;
        }
    return ast->subqueries.count > 0;
}

/* Only the binder finds the subqueries in expressions, so `uses_graph` needs it. */
static sluice_status inspect(const char *text, bool binds, facts *ret, sluice_error *err)
{
    PF_ERROR(error);
    pf_arena arena = {.limit = PARSE_BYTES};
    qy_ast ast = {.text = text, .length = strlen(text)};
    if (ast.length > QY_MAX_TEXT_BYTES || !st_utf8_is_valid(text, ast.length))
        return SLUICE_OK;
    sluice_status status = qy_parse(&ast, NULL, 0, &arena, &error);
    if (status == SLUICE_OK && binds)
        status = qy_bind(&ast, &arena, &error);
    if (status == SLUICE_OK)
        *ret = (facts){ast.explain ? kind_of(ast.query) : NULL, ast.describes_client, binds && uses_graph(&ast)};
    pf_arena_free(&arena);
    return status != SLUICE_OK && pf_error_is(&error, PF_REASON_NO_MEMORY) ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status qy_explained_kind(const char *text, const char **ret, sluice_error *err)
{
    facts found = {0};
    PF_TRY(strcasestr(text, "EXPLAIN") ? inspect(text, false, &found, err) : SLUICE_OK);
    *ret = found.explained_kind;
    return SLUICE_OK;
}

sluice_status qy_describes_client(const char *text, bool *ret, sluice_error *err)
{
    facts found = {0};
    if (strstr(text, "dbms") || strstr(text, "info") || strcasestr(text, "SHOW") || strcasestr(text, "PASSWORD"))
        PF_TRY(inspect(text, false, &found, err));
    *ret = found.describes_client;
    return SLUICE_OK;
}

sluice_status qy_uses_graph(const char *text, bool *ret, sluice_error *err)
{
    facts found = {0};
    PF_TRY(inspect(text, true, &found, err));
    *ret = found.uses_graph;
    return SLUICE_OK;
}
