/* See guard.h. */
#include "worker/ingest/guard.h"

#include "platform/reason.h"
#include "store/schema/guess.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/natural.h"
#include "worker/ingest/padding.h"

#define FLOAT_DIGITS 17u /* of an ordinary float */

static bool has_leading_zero(const char *text, size_t length)
{
    if (length < 2 || (text[0] > '0' && text[0] <= '9') || (text[0] == '0' && text[1] == '.'))
        return false;
    const wk_name bare = wk_strip_padding((wk_name){text, length});
    if (bare.length >= 6 && memcmp(bare.text, "\xEF\xBC\x90\xEF\xBC", 5) == 0) /* in full-width digits */
        return (unsigned char)bare.text[5] >= 0x90;
    const size_t sign = bare.length > 0 && (bare.text[0] == '-' || bare.text[0] == '+');
    return bare.length >= sign + 2 && bare.text[sign] == '0' && bare.text[sign + 1] >= '0' &&
           bare.text[sign + 1] <= '9';
}

bool wk_may_be_code(const char *text, size_t length)
{
    size_t digits = 0;

    while (digits < length && text[digits] >= '0' && text[digits] <= '9')
        digits++;
    const bool has_bare_exponent = digits > 0 && digits + 1 < length && text[digits] == 'E' && text[digits + 1] >= '0';
    return has_bare_exponent || (length > 0 && text[0] == '+') || has_leading_zero(text, length);
}

/* Versions and the ids of papers have up to five decimals. A column with more holds measurements. */
bool wk_may_be_versions(uint32_t decimals)
{
    return __builtin_popcount(decimals) > 1 && decimals >> ST_MANY_DECIMALS == 0;
}

wk_digits wk_first_digits(st_guess guess)
{
    return (wk_digits){.decimals = st_guessed_decimals(guess) >> ST_MANY_DECIMALS ? WK_MEASURED : 0};
}

bool wk_guard_knows_float(const wk_guard *guard, const char *text, size_t length)
{
    size_t first = 0, decimals = 0;

    if (guard->is_surveyed && guard->digits.decimals >> ST_MANY_DECIMALS)
        return true;
    while (first < length && text[first] <= '0') /* the sign, the point and zeros */
        first++;
    if (length - first > FLOAT_DIGITS &&
        length - first > FLOAT_DIGITS + (memchr(text + first, '.', length - first) != NULL))
        return false;
    if (first == length || (guard->digits.decimals >> ST_MANY_DECIMALS && !guard->is_key))
        return true;
    while (decimals < length && text[length - 1 - decimals] != '.')
        decimals++;
    if (decimals == length)
        decimals = 0;
    const bool has_zero = decimals > 1 && text[length - 1] == '0';
    return decimals < 32 && guard->digits.decimals >> decimals & 1 && (guard->digits.has_zeros || !has_zero);
}

/* Any other text fails as a number, with an error that says so. */
static bool is_number(const wk_guarded *value)
{
    st_datum_room room = {0};
    st_datum parsed;
    const size_t plus = value->text[0] == '+';
    const sluice_status status =
        wk_parse_spelled(value->spelling, true, ST_FLOAT64, (st_text_style){0},
                         (st_datum){value->text + plus, value->length - plus}, &room, &parsed, NULL);

    pf_buffer_free(&room.buffer);
    return status == SLUICE_OK;
}

/* What the value would lose, as the end of a sentence; NULL. */
static const char *find_loss(wk_guard *guard, const wk_guarded *value)
{
    if (guard->refuses_codes && wk_may_be_code(value->text, value->length)) {
        if (!is_number(value))
            return NULL;
        if (has_leading_zero(value->text, value->length))
            return "would lose its leading zeros";
        return "looks like a code, which would lose its spelling";
    }
    if (!guard->watches_floats)
        return NULL;
    const wk_nature nature = wk_nature_of(value->spelling, &(wk_cell){WK_CELL_BARE, value->text, value->length});
    const bool has_zero = nature.changes & 1u << WK_CHANGE_ZEROS;
    const bool are_versions =
        !guard->is_surveyed && (guard->is_key || wk_may_be_versions(guard->digits.decimals | nature.decimals));

    if (!guard->is_surveyed && nature.changes & 1u << WK_CHANGE_DIGITS)
        return "would be rounded";
    if (are_versions && has_zero)
        return "would lose its trailing zeros, and so may equal another value,";
    if (are_versions && guard->digits.has_zeros)
        return "may equal an earlier value that loses its trailing zeros";
    guard->digits.decimals |= nature.decimals;
    guard->digits.has_zeros |= has_zero;
    guard->digits.has_comma |= value->spelling->decimal_comma;
    return NULL;
}

void wk_guard_number(wk_guard *guard, const wk_guarded *value, wk_fault *fault)
{
    const char *loss = find_loss(guard, value);
    char shown[WK_SHOWN_ROOM];

    if (!loss)
        return;
    wk_fault_set(fault, SLUICE_CONSTRAINT_TYPE, "column %s: %s %s as %s", value->column,
                 wk_shown(value->text, value->length, shown), loss, st_type_name(value->type));
    if (value->owner)
        wk_hint(fault, "make the property a string with `schema apply`; if it is a number, add --type '%s.%s=%s%s'",
                value->owner, value->name, st_type_name(value->type),
                value->spelling->decimal_comma ? "{decimal:comma}" : "");
    else
        wk_hint(fault, "remove the zeros or the sign, or make the property a string in the schema");
    fault->reason = PF_REASON_UNFIT_PROPERTY;
}
