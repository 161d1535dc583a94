#include "worker/ingest/check.h"

#include "store/arrow/list.h"
#include "store/schema/constant.h"
#include "store/schema/extra.h"
#include "store/schema/labels.h"
#include "worker/ingest/hints.h"
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_float(st_type type)
{
    return type == ST_FLOAT32 || type == ST_FLOAT64;
}

sluice_status wk_check_make(const st_property *property, st_type type, bool is_key, wk_check *ret_check,
                            sluice_error *err)
{
    memset(ret_check, 0, sizeof *ret_check);
    ret_check->property = property;
    ret_check->is_key = is_key && is_float(type);
    ret_check->any = ret_check->is_key;
    if (property == NULL)
        return SLUICE_OK;
    ret_check->any |= property->minimum.present || property->maximum.present || property->has_min_length ||
                      property->has_max_length || property->pattern != NULL || property->enumeration_count > 0;
    return st_checker_make(property, &ret_check->checker, err);
}

void wk_check_hidden(wk_check *check, const st_type_def *owner)
{
    if (check->property && check->property->nullable && st_property_is_hidden(check->property)) {
        check->owner = owner;
        check->any = true;
    }
}

void wk_check_free(wk_check *check)
{
    st_checker_free(&check->checker);
    memset(check, 0, sizeof *check);
}

/* A value as the user may have written it. */
static const char *show(const st_value *value, char shown[WK_SHOWN_ROOM])
{
    pf_buffer buffer = {0};

    shown[0] = '\0';
    if (value->type == ST_STRING)
        return wk_shown(value->bytes, value->length, shown);
    if (st_constant_write(value, &buffer, NULL) == SLUICE_OK)
        (void)wk_shown(buffer.data, buffer.length, shown);
    pf_buffer_free(&buffer);
    return shown;
}

static bool refuse(wk_fault *fault, const char *name, const st_value *value, const char *rule, const st_value *bound)
{
    char shown[WK_SHOWN_ROOM], limit[WK_SHOWN_ROOM] = "";

    if (bound)
        (void)show(bound, limit);
    wk_fault_set(fault, SLUICE_CONSTRAINT_CHECK, "column %s: %s is %s%s%s", name, show(value, shown), rule,
                 bound ? " " : "", limit);
    return false;
}

static bool refuse_other(wk_fault *fault, const char *name, const st_value *value, const st_property *property)
{
    char list[sizeof fault->hint] = "", shown[WK_SHOWN_ROOM];
    size_t used = 0;

    (void)refuse(fault, name, value, st_check_result_text(ST_CHECK_ENUMERATION), NULL);
    for (uint32_t i = 0; i < property->enumeration_count && used < sizeof list; i++)
        used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", i ? ", " : "",
                                 show(&property->enumeration[i], shown));
    if (used < sizeof list)
        wk_hint(fault, "allowed: %s", list);
    return false;
}

static bool refuse_length(wk_fault *fault, const char *name, const st_value *value, uint64_t bound)
{
    uint64_t length = st_constant_length(value);
    const char *unit = value->type == ST_STRING ? "characters" : value->type == ST_BYTES ? "bytes" : "items";
    char shown[WK_SHOWN_ROOM];

    wk_fault_set(fault, SLUICE_CONSTRAINT_CHECK, "column %s: %s has %" PRIu64 " %s, %s than %" PRIu64, name,
                 show(value, shown), length, unit, length < bound ? "fewer" : "more", bound);
    return false;
}

static bool check_property(const wk_check *check, const char *name, const st_value *value, wk_fault *fault)
{
    const st_property *property = check->property;
    const st_check_result result = st_checker_test(&check->checker, value, check->watch);

    if (result == ST_CHECK_PASSED)
        return true;
    if (result == ST_CHECK_ENUMERATION)
        return refuse_other(fault, name, value, property);
    if (result == ST_CHECK_MIN_LENGTH || result == ST_CHECK_MAX_LENGTH)
        return refuse_length(fault, name, value,
                             result == ST_CHECK_MIN_LENGTH ? property->min_length : property->max_length);
    (void)refuse(fault, name, value, st_check_result_text(result),
                 result == ST_CHECK_MINIMUM   ? &property->minimum
                 : result == ST_CHECK_MAXIMUM ? &property->maximum
                                              : NULL);
    if (result == ST_CHECK_PATTERN)
        wk_hint(fault, "the entire value must match %.200s", property->pattern);
    return false;
}

static bool check_extra(const st_type_def *type, const char *name, const st_column *column, uint64_t row,
                        wk_fault *fault)
{
    sluice_error error = {0};
    st_extra extra;
    bool valid = true;
    const sluice_status status = st_extra_read(column, row, &extra, &error);

    if (status != SLUICE_OK) {
        wk_fault_set(fault, status, "column %s: %.200s", name, error.message);
        return false;
    }
    for (const st_node *member = extra.first; member && valid; member = member->next) {
        const int property = st_extra_property(type, member);
        valid = property < 0 || !st_property_has_rule(type, (uint32_t)property);
        if (!valid)
            wk_fault_set(fault, SLUICE_CONSTRAINT_CHECK, "column %s: %s has a constraint, so it must be in its column",
                         name, member->name);
    }
    st_tree_free(extra.tree);
    return valid;
}

/* Does the list have the item before this place? It has few items, since each is another label of the type. */
static bool is_repeated(const st_value *list, st_datum item)
{
    st_datum rest = {list->bytes, list->length}, earlier;

    while (st_items_next(list->type, &rest, &earlier) && earlier.bytes != item.bytes)
        if (earlier.length == item.length && memcmp(earlier.bytes, item.bytes, item.length) == 0)
            return true;
    return false;
}

static bool check_hidden(const wk_check *check, const char *name, const st_value *value, wk_fault *fault)
{
    st_datum rest = {value->bytes, value->length}, item;
    char label[256], shown[WK_SHOWN_ROOM];

    if (value->type == ST_JSON)
        return value->bytes[0] == '{' || refuse(fault, name, value, "not a JSON object", NULL);
    while (value->type == ST_LIST_OF(ST_STRING) && st_items_next(value->type, &rest, &item)) {
        if (!item.bytes || !st_label_is_valid(item.bytes, item.length))
            return refuse(fault, name, value, "not a list of labels", NULL);
        if (is_repeated(value, item)) {
            wk_fault_set(fault, SLUICE_CONSTRAINT_CHECK, "column %s: the label %s is repeated", name,
                         wk_shown(item.bytes, item.length, shown));
            return false;
        }
        *(char *)mempcpy(label, item.bytes, item.length) = '\0';
        if (st_type_may_have_label(check->owner, label))
            continue;
        wk_fault_set(fault, SLUICE_CONSTRAINT_CHECK, "column %s: type %s does not have the label %s", name,
                     check->owner->name, wk_shown(item.bytes, item.length, shown));
        wk_hint(fault, "add it to \"other_labels\" of the type in the schema");
        return false;
    }
    return true;
}

bool wk_check_value(const wk_check *check, const char *name, const st_column *column, uint64_t row, wk_fault *fault)
{
    st_value value = st_constant_view(column->type, st_column_datum(column, row));

    if (check->owner)
        return check_hidden(check, name, &value, fault) &&
               (value.type != ST_JSON || check_extra(check->owner, name, column, row, fault));
    if (check->is_key && !isfinite(value.f64))
        return refuse(fault, name, &value, "not a valid key value", NULL);
    return check->property == NULL || check_property(check, name, &value, fault);
}
