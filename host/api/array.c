/*
 * A JSON array as JSON Lines (array.h).
 */
#include "host/api/array.h"

#define BYTE_ORDER_MARK(byte) ((byte) == '\xEF' || (byte) == '\xBB' || (byte) == '\xBF')

static bool is_space(char byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

static sluice_status refuse(const api_array *array, const char *problem, sluice_error *err)
{
    return pf_fail(err, SLUICE_INPUT_SYNTAX, "invalid JSON array: element %llu %s",
                   (unsigned long long)array->elements + 1, problem);
}

static sluice_status convert_inside(api_array *array, char *byte, sluice_error *err)
{
    if (array->in_string) {
        array->in_string = array->escaped || *byte != '"';
        array->escaped = !array->escaped && *byte == '\\';
        return *byte == '\n' ? refuse(array, "has a line break in a string", err) : SLUICE_OK;
    }
    if (is_space(*byte)) {
        *byte = ' ';
    } else if (array->depth > 0 || (*byte != ',' && *byte != ']' && *byte != '}')) {
        array->depth += *byte == '{' || *byte == '[';
        array->depth -= *byte == '}' || *byte == ']';
        array->in_string = *byte == '"';
        array->in_element = true;
    } else if (*byte == '}') {
        return refuse(array, "has an unmatched }", err);
    } else if (!array->in_element && (*byte == ',' || array->elements > 0)) {
        return refuse(array, "is missing", err);
    } else {
        array->state = *byte == ']' ? API_ARRAY_CLOSED : API_ARRAY_OPEN;
        array->in_element = false;
        array->elements++;
        *byte = '\n';
    }
    return SLUICE_OK;
}

sluice_status api_array_convert(api_array *array, char *bytes, size_t start, size_t length, sluice_error *err)
{
    for (size_t i = start; i < length && array->state != API_ARRAY_NONE; i++) {
        if (array->state == API_ARRAY_OPEN) {
            PF_TRY(convert_inside(array, &bytes[i], err));
        } else if (array->state == API_ARRAY_CLOSED) {
            if (!is_space(bytes[i]))
                return pf_fail(err, SLUICE_INPUT_SYNTAX, "invalid JSON array: there is text after its end");
        } else if (bytes[i] == '[') {
            array->state = API_ARRAY_OPEN;
            for (size_t k = array->leading < i ? i - (size_t)array->leading : 0; k <= i; k++)
                bytes[k] = ' '; /* blank lines would count as elements */
        } else if (is_space(bytes[i]) || BYTE_ORDER_MARK(bytes[i])) {
            array->leading++;
        } else {
            array->state = API_ARRAY_NONE;
        }
    }
    return SLUICE_OK;
}

sluice_status api_array_end(const api_array *array, sluice_error *err)
{
    return array->state == API_ARRAY_OPEN ? refuse(array, "is truncated, or the closing ] is missing", err) : SLUICE_OK;
}
