/* See path_filter.h. */
#include "query/apoc/path_filter.h"
#include "query/apoc/apoc.h"

static qy_value strip(qy_value text, const char *characters)
{
    while (text.length && strchr(characters, text.text[0]))
        text.text++, text.length--;
    while (text.length && strchr(characters, text.text[text.length - 1]))
        text.length--;
    return text;
}

/* Takes the next part that is not empty. */
static bool take_part(qy_value *rest, char separator, qy_value *part)
{
    for (*part = qy_cstring(""); rest->length && !part->length;) {
        const char *found = memchr(rest->text, separator, rest->length);
        const size_t length = found ? (size_t)(found - rest->text) : rest->length, used = length + (found != NULL);
        *part = strip(qy_string(rest->text, length), " `");
        *rest = qy_string(rest->text + used, rest->length - used);
    }
    return part->length > 0;
}

static sluice_status read_names(qy_context *cx, qy_value text, qy_names *ret)
{
    PF_ARRAY(qy_name) names = {0};
    for (qy_value name; take_part(&text, ':', &name);)
        PF_TRY(QY_PUSH(cx, &names, (qy_name){.text = name.text, .length = name.length}));
    *ret = (qy_names){names.items, names.count};
    return names.count > QY_MAX_NAMES ? APOC_FAIL(cx, "a filter joins more than %d names", QY_MAX_NAMES) : SLUICE_OK;
}

sluice_status qy_read_type_filter(qy_context *cx, qy_value text, qy_type_filter *ret)
{
    *ret = (qy_type_filter){0};
    for (qy_value part; take_part(&text, '|', &part) || !ret->count;) {
        qy_step step = {.direction = memchr(part.text, '<', part.length)   ? ST_IN
                                     : memchr(part.text, '>', part.length) ? ST_OUT
                                                                           : ST_BOTH};
        PF_TRY(qy_spend(cx->graph, 1, cx->err));
        PF_TRY(read_names(cx, strip(part, "<>"), &step.types));
        PF_TRY(QY_PUSH(cx, ret, step));
    }
    return SLUICE_OK;
}

sluice_status qy_read_label_filter(qy_context *cx, qy_value text, qy_label_filter *ret)
{
    static const char signs[QY_NODE_ROLES] = {'-', '/', '>', '+'};
    *ret = (qy_label_filter){0};
    for (qy_value part; take_part(&text, '|', &part);) {
        const char *sign = memchr(signs, part.text[0], sizeof signs);
        qy_names labels;
        PF_TRY(qy_spend(cx->graph, 1, cx->err));
        PF_TRY(read_names(cx, strip(sign ? qy_string(part.text + 1, part.length - 1) : part, "*"), &labels));
        PF_TRY(QY_PUSH(cx, &ret->roles[sign ? sign - signs : QY_NODE_ALLOWED], labels));
    }
    return SLUICE_OK;
}
