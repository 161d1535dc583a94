/*
 * From RDF literals to values, and the operations on those (triples.h). The lexical forms are those of XML Schema 1.1.
 *
 * A literal is converted only if the value says all that its text does. Otherwise it stays text, so nothing is rounded away.
 */
#include "ops/input/rdf/triples.h"
#include "store/format/json.h"
#include "store/value/scalar.h"
#include <math.h>

#define NUMBER_BYTES 400u /* the plain digits of any double fit */
#define EXACT_DIGITS 15u  /* a double holds any decimal number of so many */

/* Each returns false if the literal must stay text. */
typedef bool read_fn(wk_name text, uint64_t *room, rdf_value *value);

static bool set_value(rdf_value *value, rdf_kind kind, const void *bytes, size_t length, uint64_t *room)
{
    value->kind = kind;
    value->datum = (st_datum){memcpy(room, bytes, length), length};
    return true;
}

static bool equals(wk_name text, const char *word)
{
    return text.length == strlen(word) && memcmp(text.text, word, text.length) == 0;
}

static size_t count_digits(wk_name text, size_t from)
{
    size_t at = from;

    while (at < text.length && text.text[at] >= '0' && text.text[at] <= '9')
        at++;
    return at - from;
}

static bool has_at(wk_name text, size_t at, char character)
{
    return at < text.length && text.text[at] == character;
}

/* ---- numbers ---- */

static bool read_string(wk_name text, uint64_t *room, rdf_value *value)
{
    (void)text;
    (void)room;
    (void)value;
    return true;
}

static bool read_bool(wk_name text, uint64_t *room, rdf_value *value)
{
    const uint8_t truth = equals(text, "true") || equals(text, "1");
    return (truth || equals(text, "false") || equals(text, "0")) && set_value(value, RDF_BOOL, &truth, 1, room);
}

static bool read_integer(wk_name text, uint64_t *room, rdf_value *value)
{
    const size_t plus = has_at(text, 0, '+') && count_digits(text, 1) > 0;
    int64_t number;

    return st_parse_i64(text.text + plus, text.length - plus, &number) == ST_PARSE_OK &&
           set_value(value, RDF_INTEGER, &number, sizeof number, room);
}

/* Also the forms +1, .5 and 1., which st_parse_f64 lacks. */
static bool parse_number(wk_name text, bool allows_exponent, double *ret_number)
{
    const size_t sign = has_at(text, 0, '+') || has_at(text, 0, '-'), whole = count_digits(text, sign);
    const size_t point = has_at(text, sign + whole, '.'), fraction = count_digits(text, sign + whole + point);
    const size_t end = sign + whole + point + fraction;
    char spelled[NUMBER_BYTES + 4], *to = spelled;

    if (whole + fraction == 0 || text.length > NUMBER_BYTES ||
        (end < text.length && (!allows_exponent || (text.text[end] | 0x20) != 'e')))
        return false;
    if (text.text[0] == '-')
        *to++ = '-';
    if (whole == 0)
        *to++ = '0';
    memcpy(to, text.text + sign, end - sign);
    to += end - sign;
    if (point && fraction == 0)
        *to++ = '0';
    memcpy(to, text.text + end, text.length - end);
    return st_parse_f64(spelled, (size_t)(to - spelled) + text.length - end, ret_number) == ST_PARSE_OK;
}

static bool read_double(wk_name text, uint64_t *room, rdf_value *value)
{
    double number = NAN;

    if (equals(text, "INF") || equals(text, "+INF") || equals(text, "-INF"))
        number = text.text[0] == '-' ? -(double)INFINITY : (double)INFINITY;
    else if (!equals(text, "NaN") && !parse_number(text, true, &number))
        return false;
    return set_value(value, RDF_FLOAT, &number, sizeof number, room);
}

/* The digits of a number before its exponent, without the zeros at both ends. */
static size_t copy_significant(wk_name number, char *to)
{
    size_t count = 0;

    for (const char *at = number.text; at < number.text + number.length && (*at | 0x20) != 'e'; at++)
        if (*at >= '0' && *at <= '9' && (count > 0 || *at != '0'))
            to[count++] = *at;
    while (count > 0 && to[count - 1] == '0')
        count--;
    return count;
}

static bool read_decimal(wk_name text, uint64_t *room, rdf_value *value)
{
    char shortest[ST_SCALAR_TEXT_MAX], kept[ST_SCALAR_TEXT_MAX], given[NUMBER_BYTES];
    double number;

    if (!parse_number(text, false, &number))
        return false;
    if (text.length > EXACT_DIGITS) {
        const size_t count = copy_significant((wk_name){shortest, st_format_f64(number, shortest)}, kept);
        if (!rdf_same_bytes((st_datum){kept, count}, (st_datum){given, copy_significant(text, given)}))
            return false;
    }
    return set_value(value, RDF_FLOAT, &number, sizeof number, room);
}

/* ---- dates and times ---- */

static bool read_date(wk_name text, uint64_t *room, rdf_value *value)
{
    int32_t days;
    return st_parse_date(text.text, text.length, &days) == ST_PARSE_OK &&
           set_value(value, RDF_DATE, &days, sizeof days, room);
}

static int two_digits(wk_name text, size_t at, int greatest)
{
    const int number = count_digits(text, at) == 2 ? (text.text[at] - '0') * 10 + text.text[at + 1] - '0' : -1;
    return number <= greatest ? number : -1;
}

/* hh:mm:ss from `at`, down to nanoseconds, and a zone. *ret_zone has its text, which may be empty. */
static bool is_time(wk_name text, size_t at, wk_name *ret_zone)
{
    if (two_digits(text, at, 23) < 0 || !has_at(text, at + 2, ':') || two_digits(text, at + 3, 59) < 0 ||
        !has_at(text, at + 5, ':') || two_digits(text, at + 6, 59) < 0)
        return false;
    at += 8;
    if (has_at(text, at, '.')) {
        const size_t digits = count_digits(text, at + 1);
        if (digits == 0 || digits > 9)
            return false;
        at += 1 + digits;
    }
    const wk_name zone = *ret_zone = (wk_name){text.text + at, text.length - at};
    return zone.length == 0 || equals(zone, "Z") ||
           (zone.length == 6 && (zone.text[0] == '+' || zone.text[0] == '-') && two_digits(zone, 1, 14) >= 0 &&
            zone.text[3] == ':' && two_digits(zone, 4, 59) >= 0);
}

static bool read_time(wk_name text, uint64_t *room, rdf_value *value)
{
    wk_name zone;

    (void)room;
    if (!is_time(text, 0, &zone))
        return false;
    value->kind = zone.length ? RDF_TIME : RDF_LOCAL_TIME;
    return true;
}

/* A timestamp has no offset and no nanoseconds. */
static bool read_date_time(wk_name text, uint64_t *room, rdf_value *value)
{
    const char *mark = memchr(text.text, 'T', text.length);
    const size_t date_length = mark ? (size_t)(mark - text.text) : 0;
    wk_name zone;
    int64_t microseconds;

    if (!mark || st_parse_date(text.text, date_length, &(int32_t){0}) != ST_PARSE_OK ||
        !is_time(text, date_length + 1, &zone))
        return false;
    if (zone.length > 0 && st_parse_zone(zone.text, zone.length) == 0 &&
        st_parse_timestamp(text.text, text.length, &microseconds) == ST_PARSE_OK)
        return set_value(value, RDF_TIMESTAMP, &microseconds, sizeof microseconds, room);
    if (date_length != strlen("YYYY-MM-DD"))
        return false;
    value->kind = zone.length ? RDF_DATETIME : RDF_LOCAL_DATETIME;
    return true;
}

/* Takes numbers with these units, in this order, and returns how many. Nine digits cannot overflow a duration. */
static unsigned take_units(wk_name text, size_t *at, const char *units)
{
    unsigned count = 0;

    for (; *units; units++) {
        const size_t whole = count_digits(text, *at);
        const size_t fraction =
            *units == 'S' && has_at(text, *at + whole, '.') ? count_digits(text, *at + whole + 1) : 0;
        const size_t end = *at + whole + (fraction ? 1 + fraction : 0);
        if (whole == 0 || whole > 9 || fraction > 9 || !has_at(text, end, *units))
            continue;
        *at = end + 1;
        count++;
    }
    return count;
}

static bool read_duration(wk_name text, uint64_t *room, rdf_value *value)
{
    size_t at = has_at(text, 0, '-');

    (void)room;
    if (!has_at(text, at++, 'P'))
        return false;
    unsigned units = take_units(text, &at, "YMD");
    if (has_at(text, at, 'T')) {
        at++;
        units = take_units(text, &at, "HMS");
    }
    if (units == 0 || at != text.length)
        return false;
    value->kind = RDF_DURATION;
    return true;
}

/* ---- literals ---- */

#define DATATYPE(name, read) {name, sizeof name - 1, read}
static const struct datatype {
    const char *name;
    size_t length;
    read_fn *read;
} datatypes[] = {DATATYPE("string", read_string),
                 DATATYPE("integer", read_integer),
                 DATATYPE("double", read_double),
                 DATATYPE("decimal", read_decimal),
                 DATATYPE("date", read_date),
                 DATATYPE("dateTime", read_date_time),
                 DATATYPE("boolean", read_bool),
                 DATATYPE("float", read_double),
                 DATATYPE("int", read_integer),
                 DATATYPE("long", read_integer),
                 DATATYPE("short", read_integer),
                 DATATYPE("byte", read_integer),
                 DATATYPE("nonNegativeInteger", read_integer),
                 DATATYPE("positiveInteger", read_integer),
                 DATATYPE("nonPositiveInteger", read_integer),
                 DATATYPE("negativeInteger", read_integer),
                 DATATYPE("unsignedLong", read_integer),
                 DATATYPE("unsignedInt", read_integer),
                 DATATYPE("unsignedShort", read_integer),
                 DATATYPE("unsignedByte", read_integer),
                 DATATYPE("dateTimeStamp", read_date_time),
                 DATATYPE("time", read_time),
                 DATATYPE("duration", read_duration),
                 DATATYPE("dayTimeDuration", read_duration),
                 DATATYPE("yearMonthDuration", read_duration)};

rdf_reading rdf_read_literal(wk_name text, wk_name datatype, uint64_t *room, rdf_value *value)
{
    const size_t prefix = strlen(RDF_XSD);

    value->kind = RDF_STRING;
    value->datum = (st_datum){text.text, text.length};
    if (datatype.length == 0)
        return RDF_CONVERTED;
    if (datatype.length <= prefix || memcmp(datatype.text, RDF_XSD, prefix) != 0)
        return RDF_UNKNOWN;
    for (const struct datatype *known = datatypes; known < datatypes + sizeof datatypes / sizeof *known; known++)
        if (known->length == datatype.length - prefix &&
            memcmp(known->name, datatype.text + prefix, known->length) == 0)
            return known->read(text, room, value) ? RDF_CONVERTED : RDF_MALFORMED;
    return RDF_UNKNOWN;
}

/* ---- values ---- */

/* Of a kind before RDF_STRING. A float gives its bits. */
static int64_t number_of(const rdf_value *value)
{
    int64_t wide;
    int32_t narrow;

    if (value->kind == RDF_BOOL)
        return *(const uint8_t *)value->datum.bytes;
    if (value->kind == RDF_DATE) {
        memcpy(&narrow, value->datum.bytes, sizeof narrow);
        return narrow;
    }
    memcpy(&wide, value->datum.bytes, sizeof wide);
    return wide;
}

/* Floats get a total order, in which NaN is last. */
static int64_t rank_of(const rdf_value *value)
{
    const int64_t number = number_of(value);
    return value->kind == RDF_FLOAT && number < 0 ? number ^ INT64_MAX : number;
}

int rdf_compare_values(const void *a, const void *b)
{
    const rdf_value *left = a, *right = b;

    if (left->term != right->term)
        return left->term < right->term ? -1 : 1;
    if (left->kind != right->kind)
        return left->kind < right->kind ? -1 : 1;
    if (left->kind < RDF_STRING)
        return (rank_of(left) > rank_of(right)) - (rank_of(left) < rank_of(right));
    const size_t x = left->datum.length, y = right->datum.length;
    const int order = memcmp(left->datum.bytes, right->datum.bytes, x < y ? x : y);
    return order ? order : (x > y) - (x < y);
}

size_t rdf_take_shape(const rdf_value *values, size_t count, unsigned *ret_shape)
{
    size_t taken = 1;

    while (taken < count && values[taken].term == values->term)
        taken++;
    if (values->kind >= RDF_COLUMN_KINDS || values[taken - 1].kind != values->kind)
        *ret_shape = taken > 1 ? RDF_OTHER_LIST : RDF_OTHER_VALUE;
    else
        *ret_shape = values->kind + (taken > 1 ? RDF_COLUMN_KINDS : 0);
    return taken;
}

st_type rdf_shape_type(unsigned shape)
{
    static const st_type types[RDF_COLUMN_KINDS] = {ST_BOOL, ST_INT64, ST_FLOAT64, ST_DATE, ST_TIMESTAMP, ST_STRING};

    if (shape >= RDF_OTHER_VALUE)
        return ST_JSON;
    return shape < RDF_COLUMN_KINDS ? types[shape] : ST_LIST_OF(types[shape - RDF_COLUMN_KINDS]);
}

/* `tag` NULL: a plain string. */
static void put_text(st_json *json, const char *tag, const char *text, size_t length)
{
    if (tag) {
        st_json_object(json);
        st_json_name(json, tag);
    }
    st_json_bytes_text(json, text, length);
    if (tag)
        st_json_object_end(json);
}

/* A date or timestamp, from text[1]. In a tagged one, a year of over four digits has a sign. */
static void put_dated(st_json *json, const char *tag, char *text, size_t length)
{
    const bool needs_sign = tag && count_digits((wk_name){text + 1, length}, 0) > 4;

    text[0] = '+';
    put_text(json, tag, text + !needs_sign, length + needs_sign);
}

/* A json value cannot hold U+0000. */
static void put_as_bytes(st_json *json, st_datum text)
{
    char *encoded = malloc((text.length + 2) / 3 * 4);

    if (encoded)
        put_text(json, "$bytes", encoded, st_format_base64(text.bytes, text.length, encoded));
    else
        json->status = SLUICE_RESOURCE_LIMIT;
    free(encoded);
}

static void put_value(st_json *json, const rdf_value *value, bool tagged)
{
    static const char *const tags[RDF_CLASS] = {[RDF_FLOAT] = "$float",
                                                [RDF_DATE] = "$date",
                                                [RDF_TIMESTAMP] = "$datetime",
                                                [RDF_DATETIME] = "$datetime",
                                                [RDF_LOCAL_DATETIME] = "$localdatetime",
                                                [RDF_TIME] = "$time",
                                                [RDF_LOCAL_TIME] = "$localtime",
                                                [RDF_DURATION] = "$duration"};
    const char *tag = tagged ? tags[value->kind] : NULL;
    char text[1 + ST_SCALAR_TEXT_MAX];
    double number;

    if (value->kind == RDF_BOOL) {
        st_json_bool(json, number_of(value));
    } else if (value->kind == RDF_INTEGER) {
        st_json_raw(json, text, st_format_i64(number_of(value), text));
    } else if (value->kind == RDF_FLOAT) {
        memcpy(&number, value->datum.bytes, sizeof number);
        const size_t length = st_format_f64(number, text);
        if (isfinite(number))
            st_json_raw(json, text, length);
        else
            put_text(json, tag, text, length);
    } else if (value->kind == RDF_DATE) {
        put_dated(json, tag, text, st_format_date((int32_t)number_of(value), text + 1));
    } else if (value->kind == RDF_TIMESTAMP) {
        put_dated(json, tag, text, st_format_timestamp(number_of(value), text + 1));
    } else if (tagged && memchr(value->datum.bytes, 0, value->datum.length)) {
        put_as_bytes(json, value->datum);
    } else {
        put_text(json, tag, value->datum.bytes, value->datum.length);
    }
}

void rdf_put_json(st_json *json, const rdf_value *values, size_t count, bool tagged)
{
    if (count > 1)
        st_json_array(json);
    for (size_t i = 0; i < count; i++)
        put_value(json, &values[i], tagged);
    if (count > 1)
        st_json_array_end(json);
}
