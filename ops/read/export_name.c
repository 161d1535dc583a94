/* The names of an export's files (export.h). */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "ops/read/export.h"
#include "platform/digest.h"
#include "platform/files/path.h"
#include <pcre2.h>
#include <stdio.h>
#include <string.h>

void op_export_substitute(const char *type, char ret_stem[OP_EXPORT_STEM_MAX])
{
    (void)snprintf(ret_stem, OP_EXPORT_STEM_MAX, "%s=%08x", type, (unsigned)pf_xxh64_of(type, strlen(type)));
    for (char *at = ret_stem; *at; at++)
        if (*at == '.' || strchr(pf_windows_paths.forbidden, *at))
            *at = '+'; /* an import skips names that begin with '_' */
}

/* Does another type's name differ only in case? PCRE2 has Unicode's case tables. */
static sluice_status has_twin(const st_schema *schema, const st_type_def *type, bool *ret_has, sluice_error *err)
{
    const uint32_t options = PCRE2_LITERAL | PCRE2_CASELESS | PCRE2_UTF | PCRE2_ANCHORED | PCRE2_ENDANCHORED;
    PCRE2_SIZE offset;
    int code;
    pcre2_code *name = pcre2_compile((PCRE2_SPTR)type->name, PCRE2_ZERO_TERMINATED, options, &code, &offset, NULL);
    pcre2_match_data *match = name ? pcre2_match_data_create(1, NULL) : NULL;

    code = match ? PCRE2_ERROR_NOMATCH : PCRE2_ERROR_NOMEMORY;
    for (uint32_t i = 0; i < schema->type_count && code == PCRE2_ERROR_NOMATCH; i++)
        if (&schema->types[i] != type)
            code = pcre2_match(name, (PCRE2_SPTR)schema->types[i].name, PCRE2_ZERO_TERMINATED, 0, 0, match, NULL);
    pcre2_match_data_free(match);
    pcre2_code_free(name);
    *ret_has = code >= 0;
    return code >= PCRE2_ERROR_NOMATCH ? SLUICE_OK : pf_fail_memory(err); /* names are valid UTF-8 */
}

sluice_status op_export_stem(const st_schema *schema, const st_type_def *type, char ret_stem[OP_EXPORT_STEM_MAX],
                             sluice_error *err)
{
    (void)snprintf(ret_stem, OP_EXPORT_STEM_MAX, "%s.csv", type->name); /* like any extension */
    bool unfit = !pf_name_is_allowed(pf_paths(), ret_stem);

    if (!unfit && pf_paths()->ignores_case)
        PF_TRY(has_twin(schema, type, &unfit, err));
    if (unfit)
        op_export_substitute(type->name, ret_stem);
    else
        ret_stem[strlen(type->name)] = '\0';
    return SLUICE_OK;
}
