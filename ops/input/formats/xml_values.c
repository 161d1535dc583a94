/*
 * The spellings of lists, numbers and bools in GraphML and GEXF (xml_values.h).
 */
#include "ops/input/formats/xml_values.h"
#include "platform/check.h"
#include <math.h>

#define EXACT_MAX (INT64_C(1) << 53) /* float64 holds all integers up to here */

wk_name imp_trim(const char *text, size_t length)
{
    while (length && (uint8_t)text[length - 1] <= ' ')
        length--;
    for (; length && (uint8_t)*text <= ' '; length--)
        text++;
    return (wk_name){text, length};
}

/* GEXF 1.2 separates items by |, comma or semicolon, without brackets. */
sluice_status imp_bracket_list(imp_sink *sink, wk_name *list, bool strings)
{
    const char *separators = memchr(list->text, '|', list->length) ? "|" : ",;", *end = list->text + list->length;
    pf_buffer *text = &sink->scratch;
    st_json json;

    text->length = 0;
    st_json_begin(&json, text);
    st_json_array(&json);
    for (const char *at = list->text; at < end; at += strcspn(at, separators) + 1) {
        wk_name item = imp_trim(at, strcspn(at, separators));
        if (strings)
            st_json_bytes_text(&json, item.text, item.length);
        else
            imp_put_word(&json, item);
    }
    st_json_array_end(&json);
    PF_TRY(st_json_end(&json, false, sink->err));
    *list = (wk_name){(const char *)text->data, text->length};
    return SLUICE_OK;
}

/* Gephi allows ['x, y', z]. The loader takes a list that starts so for Python's, where all strings have quotes. */
sluice_status imp_requote_first_item(imp_sink *sink, wk_name *list)
{
    sink->scratch.length = 0;
    PF_TRY(pf_buffer_append(&sink->scratch, list->text, strlen(list->text) + 1, sink->err));
    char *text = (char *)sink->scratch.data, *close = text + 2;
    while (!strchr("'\"", *close))
        close += *close == '\\' && close[1] ? 2 : 1;
    if (*close == '\'')
        text[1] = *close = '"';
    list->text = text;
    return SLUICE_OK;
}

/* Callers search a value as a C string. */
static wk_name terminate_text(char room[ST_SCALAR_TEXT_MAX], size_t length)
{
    PF_ALWAYS(length < ST_SCALAR_TEXT_MAX);
    room[length] = '\0';
    return (wk_name){room, length};
}

/* Spells a bool or number as the loader reads it, in `room` if needed. Returns its bits of imp_sink.misfits. */
uint8_t imp_respell_scalar(const char *type, wk_name *value, char room[ST_SCALAR_TEXT_MAX])
{
    int64_t integer;
    double number = 0;
    char *end = NULL;

    if (type[0] == 'b') {
        bool truth = wk_is_one_of(value->text, value->length, "true t yes 1");
        if (!truth && !wk_is_one_of(value->text, value->length, "false f no 0"))
            return NO_BOOL;
        *value = imp_text_of(truth ? "true" : "false");
        return 0;
    }
    if (type[0] == 'i' && st_parse_i64(value->text, value->length, &integer) == ST_PARSE_OK)
        return integer > EXACT_MAX || integer < -EXACT_MAX ? NO_FLOAT64 : 0;
    *value = imp_respell_float(*value);
    if (memchr(value->text, 'p', value->length)) /* graph-tool's 0x1.8p+1; a locale with a decimal comma refuses it */
        number = strtod(value->text, &end);
    if (end == value->text + value->length)
        *value = terminate_text(room, st_format_f64(number, room));
    else if (st_parse_f64(value->text, value->length, &number) != ST_PARSE_OK ||
             (type[0] == 'i' && strspn(value->text, "+-0123456789") == value->length))
        return NO_INT64 | NO_FLOAT64;
    if (type[0] != 'i')
        return 0;
    if (number != trunc(number) || fabs(number) >= (double)EXACT_MAX)
        return NO_INT64;
    *value = terminate_text(room, st_format_i64((int64_t)number, room));
    return 0;
}
