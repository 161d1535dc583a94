/* See inspect.h. Where a keyword must occur, a search for it spares most statements the parser. */
#include "query/inspect.h"
#include "platform/reason.h"
#include "query/run/procedure_server.h"
#include "query/statement.h"
#include "query/syntax/ast.h"
#include "store/format/json.h"
#include "store/format/utf8.h"

#define PARSE_BYTES ((size_t)512 << 20) /* no less than qy_prepare allows */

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

/* The caller frees the arena. `ret_ast->query` is NULL for an invalid statement. */
static sluice_status parse(const char *text, pf_arena *arena, qy_ast *ret_ast, sluice_error *err)
{
    PF_ERROR(error);
    *arena = (pf_arena){.limit = PARSE_BYTES};
    *ret_ast = (qy_ast){.text = text, .length = strlen(text)};
    if (ret_ast->length > QY_MAX_TEXT_BYTES || !st_utf8_is_valid(text, ret_ast->length) ||
        qy_parse(ret_ast, NULL, 0, arena, &error) != SLUICE_OK)
        ret_ast->query = NULL;
    return pf_error_is(&error, PF_REASON_NO_MEMORY) ? pf_fail_memory(err) : SLUICE_OK;
}

/* Only the binder finds the columns, and the subqueries in expressions. It too clears the query of an invalid statement. */
static sluice_status bind_names(qy_ast *ast, pf_arena *arena, sluice_error *err)
{
    PF_ERROR(error);
    if (ast->query && qy_bind(ast, arena, &error) != SLUICE_OK)
        ast->query = NULL;
    return pf_error_is(&error, PF_REASON_NO_MEMORY) ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status describe_explained(qy_ast *ast, pf_arena *arena, qy_explained *ret, sluice_error *err)
{
    const char *kind = kind_of(ast->query);
    st_json json;
    PF_TRY(bind_names(ast, arena, err));
    if (!ast->query)
        return SLUICE_OK;
    ret->kind = kind;
    st_json_begin(&json, &ret->columns);
    st_json_array(&json);
    QY_EACH (column, ast->query->columns)
        st_json_text(&json, ast->symbols.items[column->symbol]);
    st_json_array_end(&json);
    return st_json_end(&json, false, err);
}

static sluice_status list_missing(const qy_ast *ast, qy_value parameters, pf_buffer *names, sluice_error *err)
{
    QY_EACH (name, ast->parameters)
        if (!qy_map_find(parameters, qy_cstring(*name)))
            PF_TRY(pf_buffer_append_format(names, err, "%s%s", names->length > 0 ? ", " : "", *name));
    return SLUICE_OK;
}

void qy_explained_free(qy_explained *explained)
{
    pf_buffer_free(&explained->columns);
    pf_buffer_free(&explained->missing);
}

sluice_status qy_inspect_explained(const char *text, qy_value parameters, qy_explained *ret, sluice_error *err)
{
    pf_arena arena;
    qy_ast ast;
    *ret = (qy_explained){0};
    if (!strcasestr(text, "EXPLAIN"))
        return SLUICE_OK;
    sluice_status status = parse(text, &arena, &ast, err);
    if (ast.query && ast.explain)
        status = describe_explained(&ast, &arena, ret, err);
    if (status == SLUICE_OK && ret->kind)
        status = list_missing(&ast, parameters, &ret->missing, err);
    pf_arena_free(&arena);
    return status;
}

sluice_status qy_describes_client(const char *text, bool *ret, sluice_error *err)
{
    pf_arena arena;
    qy_ast ast;
    *ret = false;
    if (!strstr(text, "dbms") && !strstr(text, "info") && !strcasestr(text, "SHOW") && !strcasestr(text, "PASSWORD"))
        return SLUICE_OK;
    const sluice_status status = parse(text, &arena, &ast, err);
    *ret = ast.query && ast.describes_client;
    pf_arena_free(&arena);
    return status;
}

bool qy_statement_uses_graph(const qy_statement *statement)
{
    return uses_graph(qy_statement_ast(statement));
}

sluice_status qy_uses_graph(const char *text, bool *ret, sluice_error *err)
{
    pf_arena arena;
    qy_ast ast;
    sluice_status status = parse(text, &arena, &ast, err);
    if (status == SLUICE_OK)
        status = bind_names(&ast, &arena, err);
    *ret = ast.query && uses_graph(&ast);
    pf_arena_free(&arena);
    return status;
}
