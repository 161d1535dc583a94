/* See checker.h. */
#include "store/schema/checker.h"
#include "platform/array.h"
#include "store/schema/constant.h"
#include <math.h>

static int compare_members(const void *a, const void *b)
{
    const st_value *const *left = a, *const *right = b;
    return st_constant_compare(*left, *right);
}

sluice_status st_checker_make(const st_property *property, st_checker *ret_checker, sluice_error *err)
{
    *ret_checker = (st_checker){.property = property};
    if (property->enumeration_count > 0) {
        if (!(ret_checker->members = calloc(property->enumeration_count, sizeof(const st_value *))))
            return pf_fail_memory(err);
        for (uint32_t i = 0; i < property->enumeration_count; i++)
            ret_checker->members[i] = &property->enumeration[i];
        qsort(ret_checker->members, property->enumeration_count, sizeof(const st_value *), compare_members);
    }
    return property->pattern ? st_pattern_compile(property->pattern, &ret_checker->pattern, err) : SLUICE_OK;
}

void st_checker_free(st_checker *checker)
{
    st_pattern_free(checker->pattern);
    free(checker->members);
    *checker = (st_checker){0};
}

st_check_result st_checker_test(const st_checker *checker, const st_value *value, st_match_watch *watch)
{
    static const st_check_result matches[] = {
        [ST_MATCH_NO] = ST_CHECK_PATTERN, [ST_MATCH_YES] = ST_CHECK_PASSED, [ST_MATCH_LIMIT] = ST_CHECK_MATCH_LIMIT};
    const st_property *property = checker->property;
    if (isnan(value->f64) && (property->minimum.present || property->maximum.present))
        return ST_CHECK_NAN;
    if (property->minimum.present && st_constant_compare(value, &property->minimum) < 0)
        return ST_CHECK_MINIMUM;
    if (property->maximum.present && st_constant_compare(value, &property->maximum) > 0)
        return ST_CHECK_MAXIMUM;
    if (checker->members &&
        !bsearch(&value, checker->members, property->enumeration_count, sizeof(const st_value *), compare_members))
        return ST_CHECK_ENUMERATION;
    const uint64_t length = property->has_min_length || property->has_max_length ? st_constant_length(value) : 0;
    if (property->has_min_length && length < property->min_length)
        return ST_CHECK_MIN_LENGTH;
    if (property->has_max_length && length > property->max_length)
        return ST_CHECK_MAX_LENGTH;
    return checker->pattern ? matches[st_pattern_match(checker->pattern, value->bytes, value->length, watch)]
                            : ST_CHECK_PASSED;
}

const char *st_check_result_text(st_check_result result)
{
    static const char *const texts[] = {
        [ST_CHECK_NAN] = "not between the bounds",
        [ST_CHECK_MINIMUM] = "below the minimum",
        [ST_CHECK_MAXIMUM] = "above the maximum",
        [ST_CHECK_ENUMERATION] = "not an allowed value",
        [ST_CHECK_MIN_LENGTH] = "too short",
        [ST_CHECK_MAX_LENGTH] = "too long",
        [ST_CHECK_PATTERN] = "not a match for the column's pattern",
        [ST_CHECK_MATCH_LIMIT] = "too complex for the column's pattern (its match limit is reached)",
    };
    return texts[result];
}
