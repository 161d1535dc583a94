/* See id_form.h. */
#include "query/graph/id_form.h"
#include "platform/digest.h"
#include "query/graph/graph_impl.h"
#include <inttypes.h>
#include <stdio.h>

enum { NATIVE_BITS = 63, NEO4J_BITS = 53, PREFIX_BYTES = 2, SUFFIX_BYTES = 24 };

static const char *prefix_of(bool is_edge)
{
    return is_edge ? "5:" : "4:";
}

static bool has_prefix(qy_value id, bool is_edge)
{
    return id.length >= PREFIX_BYTES && memcmp(id.text, prefix_of(is_edge), PREFIX_BYTES) == 0;
}

static int64_t hash_id(qy_value native, unsigned bits)
{
    return (int64_t)(pf_xxh64_of(native.text, native.length) >> (64 - bits));
}

static void format_suffix(qy_value native, char ret_suffix[SUFFIX_BYTES])
{
    (void)snprintf(ret_suffix, SUFFIX_BYTES, ":%" PRId64, hash_id(native, NEO4J_BITS));
}

/* The text between the prefix, which the id must have, and the last colon. */
static qy_value middle_of(qy_value id)
{
    size_t end = id.length;
    while (end > PREFIX_BYTES && id.text[--end] != ':')
        continue;
    return qy_string(id.text + PREFIX_BYTES, end - PREFIX_BYTES);
}

void qy_choose_id_form(qy_graph *graph, qy_value parameters)
{
    const qy_value *given =
        parameters.kind == QY_MAP ? qy_map_find(parameters, qy_cstring(QY_NEO4J_IDS_PARAMETER)) : NULL;
    graph->shows_neo4j_ids = given && given->kind == QY_BOOLEAN && given->boolean;
}

sluice_status qy_convert_id(const qy_graph *graph, bool is_edge, pf_buffer *text, sluice_error *err)
{
    char suffix[SUFFIX_BYTES];
    if (!graph->shows_neo4j_ids)
        return SLUICE_OK;
    format_suffix(qy_string((const char *)text->data, text->length), suffix);
    PF_TRY(pf_buffer_reserve(text, PREFIX_BYTES, err));
    memmove(text->data + PREFIX_BYTES, text->data, text->length);
    memcpy(text->data, prefix_of(is_edge), PREFIX_BYTES);
    text->length += PREFIX_BYTES;
    return pf_buffer_append_text(text, suffix, err);
}

qy_value qy_native_id(const qy_graph *graph, bool is_edge, qy_value id)
{
    char suffix[SUFFIX_BYTES];
    if (!graph->shows_neo4j_ids)
        return id;
    if (!has_prefix(id, is_edge))
        return qy_cstring("");
    const qy_value native = middle_of(id);
    const qy_value rest = qy_string(native.text + native.length, id.length - PREFIX_BYTES - native.length);
    format_suffix(native, suffix);
    return qy_compare_text(rest, qy_cstring(suffix)) == 0 ? native : qy_cstring("");
}

int64_t qy_integer_id(qy_value element_id, bool has_neo4j_form)
{
    if (has_neo4j_form && element_id.length >= PREFIX_BYTES)
        return hash_id(middle_of(element_id), NEO4J_BITS);
    return hash_id(element_id, NATIVE_BITS);
}
