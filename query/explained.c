/* See explained.h. */
#include "query/explained.h"
#include "platform/reason.h"
#include "query/syntax/ast.h"
#include "store/format/utf8.h"

#define PARSE_BYTES ((size_t)512 << 20) /* no less than qy_prepare allows */

sluice_status qy_explained_kind(const char *text, const char **ret, sluice_error *err)
{
    PF_ERROR(error);
    pf_arena arena = {.limit = PARSE_BYTES};
    qy_ast ast = {.text = text, .length = strlen(text)};
    *ret = NULL;
    if (!strcasestr(text, "EXPLAIN") || ast.length > QY_MAX_TEXT_BYTES || !st_utf8_is_valid(text, ast.length))
        return SLUICE_OK;
    const sluice_status status = qy_parse(&ast, NULL, 0, &arena, &error);
    if (status == SLUICE_OK && ast.explain) {
        const qy_branch *branch = ast.query->branches.items;
        const qy_clause *first = branch->clauses.items[0];
        const bool defines = first->procedure ? first->procedure->access == QY_DEFINES
                                              : first->updates.count && first->updates.items->rule;
        *ret = !ast.query->writes ? "r" : defines ? "s" : qy_branch_return(branch) ? "rw" : "w";
    }
    pf_arena_free(&arena);
    /* Running the statement reports any other failure. */
    return status != SLUICE_OK && pf_error_is(&error, PF_REASON_NO_MEMORY) ? pf_fail_memory(err) : SLUICE_OK;
}
