#include "worker/ingest/arrow_rules.h"

#include "platform/check.h"

enum {
    NULLS,
    BOOL,
    BOOL8,
    INTEGER,
    FLOAT,
    DECIMAL,
    TEXT,
    UUID,
    BINARY,
    DATE,
    TIMESTAMP,
    LIST,
    NESTED,
    TIME,
    DURATION,
    WIDE,
    OPAQUE,
    ENCODED,
    OTHER,
    RULES
};

#define NEVER "----------"

const wk_arrow_rule wk_arrow_rules[RULES + 1] = {
    [NULLS] = {"null", "EEEEEEEEEE", NULL},
    [BOOL] = {"bool", "E-------E-", NULL},
    [BOOL8] = {"`arrow.bool8`", "ECCC----E-", NULL},
    [INTEGER] = {"integers", "-CCC----E-", "give the property a type that holds the value"},
    [FLOAT] = {"floats", "0CNC0000E0", "give the property the type float64, or round the column first"},
    [DECIMAL] = {"decimals", "-CCCE---E-", "give the property a decimal type that holds the value, or string"},
    [TEXT] = {"text", "PPPPCPPPPP", NULL},
    [UUID] = {"`arrow.uuid`", "----EE----", NULL},
    [BINARY] = {"binary", "-----E----", NULL},
    [DATE] = {"dates", "------CC--", "replace the value with null or a date, or cast the column to an integer"},
    [TIMESTAMP] = {"timestamps", "------CC--",
                   "round the column to the property's unit, replace the value with null, or cast the column to int64"},
    [LIST] = {"lists of the above", "--------CI", NULL},
    [NESTED] = {"structs, maps, other lists", "--------C-", NULL},
    [TIME] = {"times", NEVER, "cast the column to string first"},
    [DURATION] = {"durations", NEVER, "cast the column to int64 first, which counts its unit"},
    [WIDE] = {"decimal256", NEVER, "cast the column to a decimal of at most 38 digits, or to string, first"},
    [OPAQUE] = {"opaque extension types", NEVER, "convert the column to text first, in pandas with astype(str)"},
    [ENCODED] = {"list views, run-end encoding", NEVER, "rebuild the column as a plain array first"},
    [OTHER] = {"intervals, unions, any other", NEVER, "convert the column to text first"},
};

static unsigned unreadable_rule(const st_arrow_field *field)
{
    if (st_arrow_field_opaque(field))
        return OPAQUE;
    switch ((unsigned)field->kind) {
    case ST_ARROW_TIME:
        return TIME;
    case ST_ARROW_DURATION:
        return DURATION;
    case ST_ARROW_DECIMAL:
        return WIDE;
    case ST_ARROW_LIST_VIEW:
    case ST_ARROW_LARGE_LIST_VIEW:
    case ST_ARROW_RUN_END_ENCODED:
        return ENCODED;
    default:
        return OTHER;
    }
}

const wk_arrow_rule *wk_arrow_rule_of(const st_arrow_field *field)
{
    static const unsigned rules[] = {
        [ST_CLASS_NOTHING] = NULLS,    [ST_CLASS_SIGNED] = INTEGER, [ST_CLASS_UNSIGNED] = INTEGER,
        [ST_CLASS_FLOATING] = FLOAT,   [ST_CLASS_EXACT] = DECIMAL,  [ST_CLASS_TRUTH] = BOOL,
        [ST_CLASS_TEXT] = TEXT,        [ST_CLASS_BYTES] = BINARY,   [ST_CLASS_DAY] = DATE,
        [ST_CLASS_MOMENT] = TIMESTAMP, [ST_CLASS_LIST] = NESTED,    [ST_CLASS_MAP] = NESTED,
        [ST_CLASS_STRUCT] = NESTED};
    const st_arrow_field *unreadable = st_arrow_field_unreadable(field);
    st_arrow_class class = st_arrow_field_class(field);

    if (unreadable)
        return &wk_arrow_rules[unreadable_rule(unreadable)];
    if (class == ST_CLASS_SIGNED && field->extension == ST_EXTENSION_BOOL8)
        return &wk_arrow_rules[BOOL8];
    if ((class == ST_CLASS_BYTES || class == ST_CLASS_TEXT) && field->extension == ST_EXTENSION_UUID)
        return &wk_arrow_rules[UUID];
    if (class == ST_CLASS_TEXT && field->extension == ST_EXTENSION_NESTED)
        return &wk_arrow_rules[NESTED];
    return &wk_arrow_rules[st_arrow_field_is_list(field) ? LIST : rules[class]];
}

const char *wk_arrow_value_cure(const st_arrow_field *field)
{
    const wk_arrow_rule *rule = wk_arrow_rule_of(st_arrow_field_is_list(field) ? field->children : field);

    if (rule != &wk_arrow_rules[NESTED])
        return rule->cure;
    return "change that part of the nested value first; for a timestamp, round it to microseconds or cast it to int64";
}

wk_conversion wk_arrow_conversion(const st_arrow_field *field, st_type type)
{
    static const uint8_t columns[ST_KINDS] = {[ST_BOOL] = 0,   [ST_INT32] = 1,   [ST_INT64] = 1,   [ST_UINT64] = 1,
                                              [ST_ROW_ID] = 1, [ST_FLOAT32] = 2, [ST_FLOAT64] = 2, [ST_DECIMAL] = 3,
                                              [ST_STRING] = 4, [ST_BYTES] = 5,   [ST_DATE] = 6,    [ST_TIMESTAMP] = 7,
                                              [ST_JSON] = 8,   [ST_LIST] = 9,    [ST_VECTOR] = 9};
    const wk_arrow_rule *rule = wk_arrow_rule_of(field);

    PF_ASSERT(st_type_kind(type) < ST_KINDS && type != ST_COMMIT_ID);
    if (type == ST_STRUCT) /* a composite endpoint in one column */
        return rule == &wk_arrow_rules[TEXT] ? WK_PARSED : WK_REFUSED;
    wk_conversion conversion = (wk_conversion)rule->conversions[columns[st_type_kind(type)]];
    if (conversion != WK_ITEMS)
        return conversion;
    conversion = wk_arrow_conversion(field->children, st_type_item(type));
    return conversion == WK_NULLS ? WK_REFUSED : conversion;
}

st_type wk_arrow_type(const st_arrow_field *field)
{
    static const st_type types[] = {
        [ST_CLASS_NOTHING] = ST_STRING,   [ST_CLASS_SIGNED] = ST_INT64, [ST_CLASS_UNSIGNED] = ST_UINT64,
        [ST_CLASS_FLOATING] = ST_FLOAT64, [ST_CLASS_EXACT] = ST_STRING, [ST_CLASS_TRUTH] = ST_BOOL,
        [ST_CLASS_TEXT] = ST_STRING,      [ST_CLASS_BYTES] = ST_BYTES,  [ST_CLASS_DAY] = ST_DATE,
        [ST_CLASS_MOMENT] = ST_TIMESTAMP, [ST_CLASS_LIST] = ST_JSON,    [ST_CLASS_MAP] = ST_JSON,
        [ST_CLASS_STRUCT] = ST_JSON};
    st_arrow_class class = st_arrow_field_class(field);
    st_type type;

    if (!st_arrow_field_is_list(field))
        return class == ST_CLASS_EXACT && st_arrow_decimal_type(field, &type) ? type : types[class];
    if (field->children->kind != ST_ARROW_FLOATING_POINT || field->children->unit == ST_ARROW_DOUBLE)
        return ST_LIST_OF(wk_arrow_type(field->children));
    return field->width > 0 && field->width <= ST_VECTOR_LENGTH_MAX ? ST_VECTOR_OF(field->width)
                                                                    : ST_LIST_OF(ST_FLOAT32);
}

st_type wk_arrow_inferred_type(const st_arrow_field *field)
{
    const wk_arrow_rule *rule = wk_arrow_rule_of(field);
    st_arrow_class class = st_arrow_field_class(field);
    const st_arrow_field *item = field->children;

    if (rule == &wk_arrow_rules[BOOL8] || rule == &wk_arrow_rules[UUID])
        return rule == &wk_arrow_rules[BOOL8] ? ST_BOOL : ST_STRING;
    if (rule == &wk_arrow_rules[NESTED] || (class == ST_CLASS_TEXT && field->extension == ST_EXTENSION_JSON))
        return ST_JSON;
    if (rule == &wk_arrow_rules[LIST] && item->kind == ST_ARROW_INT && item->is_signed && item->width == 32)
        return ST_LIST_OF(ST_INT32);
    if ((class == ST_CLASS_UNSIGNED && field->width < 64) || (class == ST_CLASS_EXACT && field->scale <= 0))
        return ST_INT64;
    return class == ST_CLASS_NOTHING ? ST_KINDS : wk_arrow_type(field);
}

sluice_status wk_arrow_refuse(const char *column, const st_arrow_field *field, st_type type, sluice_status code,
                              sluice_error *err)
{
    const st_arrow_field *cause = st_arrow_field_unreadable(field);
    bool inner = cause && cause != field;
    char text[ST_ARROW_TYPE_TEXT];

    (void)pf_fail_private(err, code, "a column's type cannot be converted",
                          "column %.200s: Arrow's %s%s%.100s%s cannot be converted to %s", column,
                          st_arrow_field_text(cause ? cause : field, text), inner ? " (in \"" : "",
                          inner ? cause->name : "", inner ? "\")" : "",
                          type == ST_KINDS ? "a property" : st_type_name(type));
    if (cause)
        pf_hint(err, "%s; or omit it", wk_arrow_rule_of(field)->cure);
    else if (type == ST_STRUCT)
        pf_hint(err, "cast the column to a struct of the key's members first, and name it from or to");
    else
        pf_hint(err, "cast the column to %s first, or give the property the type %s", st_type_name(type),
                st_type_name(wk_arrow_inferred_type(field)));
    return code;
}
