/*
 * Tests values against the checks of a property: bounds, enumeration, length and pattern.
 */
#ifndef STORE_SCHEMA_CHECKER_H
#define STORE_SCHEMA_CHECKER_H

#include "store/schema/schema.h"
#include "store/value/pattern.h"

typedef enum st_check_result { /* in the order of the tests */
                               ST_CHECK_PASSED,
                               ST_CHECK_NAN,
                               ST_CHECK_MINIMUM,
                               ST_CHECK_MAXIMUM,
                               ST_CHECK_ENUMERATION,
                               ST_CHECK_MIN_LENGTH,
                               ST_CHECK_MAX_LENGTH,
                               ST_CHECK_PATTERN,
                               ST_CHECK_MATCH_LIMIT
} st_check_result;

typedef struct st_checker {
    const st_property *property; /* borrowed */
    st_pattern *pattern;
    const st_value **members; /* of the enumeration, sorted */
} st_checker;

/* Call st_checker_free after a failure too. */
sluice_status st_checker_make(const st_property *property, st_checker *ret_checker, sluice_error *err);
void st_checker_free(st_checker *checker); /* safe on a zeroed one */
/* The value has the property's type and is not null. `watch` is as for st_pattern_match. */
st_check_result st_checker_test(const st_checker *checker, const st_value *value, st_match_watch *watch);
/* Completes "the value is"; NULL if it has passed. */
const char *st_check_result_text(st_check_result result);

#endif
