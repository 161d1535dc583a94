/*
 * Parses sizes and durations (see store/value/quantity.h). The arithmetic is exact, and does not depend on the locale.
 */
#include "store/value/quantity.h"
#include "store/value/scalar.h"
#include <stdio.h>
#include <string.h>

#define DIGITS_MAX 20u /* so that a number times a unit fits 128 bits */

typedef struct unit {
    const char *names; /* in lowercase, each between spaces */
    uint64_t factor;
} unit;

static const unit sizes[] = {{"  b byte bytes ", 1}, /* the first name is the empty one */
                             {" k kb ki kib ", UINT64_C(1) << 10},
                             {" m mb mi mib ", UINT64_C(1) << 20},
                             {" g gb gi gib ", UINT64_C(1) << 30},
                             {" t tb ti tib ", UINT64_C(1) << 40},
                             {0}};
static const unit spans[] = {{" ms millisecond milliseconds ", 1},
                             {" s sec secs second seconds ", 1000},
                             {" m min mins minute minutes ", 60000},
                             {" h hr hrs hour hours ", 3600000},
                             {" d day days ", 86400000},
                             {" w week weeks ", 604800000},
                             {0}};

typedef struct quantity {
    unsigned __int128 digits, divisor; /* the number is their quotient */
    uint64_t factor;                   /* of the unit */
} quantity;

static const char *skip_spaces(const char *text)
{
    return text + strspn(text, " ");
}

static bool read_number(const char **at, quantity *into)
{
    unsigned count = 0;
    bool has_point = false;
    for (; (**at >= '0' && **at <= '9') || (**at == '.' && !has_point); (*at)++) {
        if (**at == '.') {
            has_point = true;
            continue;
        }
        if (++count > DIGITS_MAX)
            return false;
        into->digits = into->digits * 10 + (unsigned)(**at - '0');
        if (has_point)
            into->divisor *= 10;
    }
    return count > 0;
}

static bool read_unit(const char **at, const unit *units, quantity *into)
{
    char name[24];
    const size_t length = strcspn(*at, " .0123456789");
    if (length + 2 >= sizeof name)
        return false;
    (void)snprintf(name, sizeof name, " %.*s ", (int)length, *at);
    if (units == spans && strcmp(name, " M ") == 0) /* many programs take it for months */
        return false;
    for (char *letter = name; *letter; letter++)
        if (*letter >= 'A' && *letter <= 'Z')
            *letter = (char)(*letter - 'A' + 'a');
    while (units->names && !strstr(units->names, name))
        units++;
    *at += length;
    into->factor = units->factor;
    return units->names != NULL;
}

/* Reads a number and its unit, and moves *at past them and the spaces around them. */
static bool read_quantity(const char **at, const unit *units, quantity *ret_quantity)
{
    *ret_quantity = (quantity){.divisor = 1};
    *at = skip_spaces(*at);
    if (!read_number(at, ret_quantity))
        return false;
    *at = skip_spaces(*at);
    if (!read_unit(at, units, ret_quantity))
        return false;
    *at = skip_spaces(*at);
    return true;
}

bool st_parse_size(const char *text, uint64_t *ret_bytes)
{
    quantity size;
    if (!read_quantity(&text, sizes, &size) || *text)
        return false;
    const bool has_fraction_of_byte = size.factor == 1 && size.divisor > 1;
    const unsigned __int128 bytes = size.digits * size.factor / size.divisor;
    if (has_fraction_of_byte || bytes > INT64_MAX)
        return false;
    *ret_bytes = (uint64_t)bytes;
    return true;
}

bool st_parse_span(const char *text, uint64_t *ret_ms)
{
    unsigned __int128 ms = 0;
    uint64_t previous = UINT64_MAX;
    do {
        quantity part;
        if (!read_quantity(&text, spans, &part) || part.factor >= previous) /* the units must descend */
            return false;
        previous = part.factor;
        ms += (part.digits * part.factor + part.divisor - 1) / part.divisor;
    } while (*text);
    *ret_ms = ms < ST_SPAN_MAX_MS ? (uint64_t)ms : ST_SPAN_MAX_MS;
    return true;
}

bool st_parse_seconds(const char *text, uint64_t *ret_ms)
{
    double seconds = 0;
    if (st_parse_f64(text, strlen(text), &seconds) != ST_PARSE_OK)
        return st_parse_span(text, ret_ms);
    if (!(seconds >= 0 && seconds * 1000 <= (double)ST_SPAN_MAX_MS))
        return false;
    *ret_ms = (uint64_t)(seconds * 1000 + 0.5);
    return true;
}
