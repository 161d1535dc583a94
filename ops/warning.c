/*
 * Sending, keeping and checking the warnings of a call (warning.h).
 *
 * Invariants:
 *   1. codes[].first alone decides the check. Without memory, a warning loses its text but never its code.
 *   2. The code is the last member of a note, so it can be read without parsing.
 */
#include "ops/warning.h"
#include "ops/operation.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/schema/nearest.h"
#include <stdio.h>
#include <stdlib.h>

#define SENT_MAX     65536u /* hashes; further warnings may be sent repeatedly */
#define CODES_LISTED 6u     /* in an error, whose message and hint are short */
#define CODE_BYTES   48u
#define PREFIX       "warning: "
#define CODE_MEMBER  ",\"code\":\""

#define WARNING_ROW(identifier, code, risk, meaning) {code, meaning, OP_##risk},
static const struct {
    const char *code, *meaning;
    op_risk risk;
} table[] = {OP_WARNINGS(WARNING_ROW)};

static const char *const risk_names[] = {
    [OP_ADVICE] = "advice", [OP_MISREAD] = "misread", [OP_UNITED] = "united", [OP_DROPPED] = "dropped"};

typedef struct op_kept_warning {
    op_warning code;
    size_t number;
    char *text; /* without PREFIX */
} kept_warning;

/* OP_WARNING_COUNT if there is none. */
static op_warning find_code(const char *name, size_t length)
{
    op_warning code = 0;

    while (code < OP_WARNING_COUNT &&
           (strlen(table[code].code) != length || memcmp(table[code].code, name, length) != 0))
        code++;
    return code;
}

/* ---- keeping ---- */

void op_warnings_open(op_call *call, op_warnings *storage)
{
    *storage = (op_warnings){0};
    call->warnings = storage;
}

void op_warnings_close(op_call *call)
{
    if (!call->warnings)
        return;
    op_warnings_withdraw(call, 0);
    free(call->warnings->kept.items);
    pf_number_map_free(&call->warnings->sent);
    call->warnings = NULL;
}

/* `text` NULL: any. */
static const kept_warning *find_kept(const op_warnings *all, op_warning code, const char *text)
{
    for (size_t i = 0; i < all->kept.count; i++)
        if (all->kept.items[i].code == code && (!text || strcmp(all->kept.items[i].text, text) == 0))
            return &all->kept.items[i];
    return NULL;
}

static void keep(op_warnings *all, op_warning code, const char *text)
{
    const size_t number = ++all->raised;

    if (all->codes[code].first == 0)
        all->codes[code].first = number;
    if (strncmp(text, PREFIX, strlen(PREFIX)) == 0)
        text += strlen(PREFIX);
    if (all->codes[code].kept == OP_WARNINGS_PER_CODE || find_kept(all, code, text))
        return;
    char *copy = strdup(text);
    if (copy && PF_ARRAY_PUSH(&all->kept, NULL, (kept_warning){code, number, copy}) == SLUICE_OK)
        all->codes[code].kept++;
    else
        free(copy); /* invariant 1 */
}

/* Keeps the warning. Returns whether it is to be sent. */
static bool take_warning(op_call *call, op_warning code, const char *text)
{
    op_warnings *all = call->warnings;

    PF_ASSERT(code < OP_WARNING_COUNT);
    if (!all)
        return true;
    keep(all, code, text);
    const uint64_t hash = pf_xxh64_of(text, strlen(text)) + code;
    if (all->is_on_trial || pf_number_map_find(&all->sent, hash) != PF_NO_POSITION)
        return false;
    if (all->sent.count < SENT_MAX)
        (void)pf_number_map_add(&all->sent, hash, 0, NULL); /* at worst it is sent again */
    return true;
}

size_t op_warnings_mark(const op_call *call)
{
    return call->warnings ? call->warnings->raised : 0;
}

void op_warnings_withdraw(op_call *call, size_t mark)
{
    op_warnings *all = call->warnings;

    if (!all || mark >= all->raised)
        return;
    while (all->kept.count > 0 && all->kept.items[all->kept.count - 1].number > mark) {
        const kept_warning *last = &all->kept.items[--all->kept.count];
        all->codes[last->code].kept--;
        free(last->text);
    }
    for (op_warning code = 0; code < OP_WARNING_COUNT; code++)
        if (all->codes[code].first > mark)
            all->codes[code].first = 0;
    all->raised = mark;
}

/* ---- raising ---- */

/* Unlike other events, a warning is sent even without memory, since its receiver may be what keeps it. */
static void send_warning(op_call *call, op_warning code, const char *member, const char *value, const char *text)
{
    pf_buffer event = {0};
    char plain[512];
    st_json json;

    st_json_begin(&json, &event);
    st_json_object(&json);
    op_put_text(&json, "event", "note");
    op_put_text(&json, "text", text);
    if (member)
        op_put_text(&json, member, value);
    op_put_text(&json, "code", table[code].code);
    st_json_object_end(&json);
    if (st_json_end(&json, false, NULL) == SLUICE_OK && pf_buffer_append(&event, "", 1, NULL) == SLUICE_OK) {
        call->event(call->context, (const char *)event.data);
    } else {
        (void)snprintf(plain, sizeof plain, "{\"event\":\"note\",\"text\":\"" PREFIX "%s\"" CODE_MEMBER "%s\"}",
                       table[code].meaning, table[code].code);
        call->event(call->context, plain);
    }
    pf_buffer_free(&event);
}

void op_warn_with(op_call *call, op_warning code, const char *member, const char *value, const char *text)
{
    if (take_warning(call, code, text) && call->event)
        send_warning(call, code, member, value, text);
}

void op_warn(op_call *call, op_warning code, const char *fmt, ...)
{
    va_list args;
    char *text = NULL;

    va_start(args, fmt);
    if (vasprintf(&text, fmt, args) < 0)
        text = NULL;
    va_end(args);
    op_warn_with(call, code, NULL, NULL, text ? text : table[code].meaning);
    free(text);
}

void op_warn_of_input(op_call *call, op_warning code, const char *path, const char *text)
{
    char *line = NULL;

    if (asprintf(&line, PREFIX "%s: %s", path, text) < 0)
        line = NULL;
    const char *whole = line ? line : text;
    if (call->namesakes == OP_NAMESAKES_BY_TIME) /* the call's first run has sent it */
        (void)take_warning(call, code, whole);
    else
        op_warn_with(call, code, "input", path, whole);
    free(line);
}

typedef struct relayed_note {
    op_call *call;
    op_warning code;
    bool is_new;
} relayed_note;

static sluice_status take_relayed(void *context, const st_node *event, sluice_error *err)
{
    relayed_note *note = context;

    (void)err;
    note->is_new = take_warning(note->call, note->code, op_member_text(event, "text"));
    return SLUICE_OK;
}

void op_relay_note(op_call *call, const char *json)
{
    const char *member = strstr(json, CODE_MEMBER); /* inside a string, its quotes would be escaped */
    const char *name = member ? member + strlen(CODE_MEMBER) : "";
    relayed_note note = {call, find_code(name, strcspn(name, "\"")), true};

    if (note.code < OP_WARNING_COUNT && op_with_document(json, strlen(json), take_relayed, &note, NULL) != SLUICE_OK)
        note.is_new = take_warning(call, note.code, table[note.code].meaning);
    if (note.is_new && call->event)
        call->event(call->context, json);
}

/* ---- the strict mode ---- */

bool op_is_strict(const op_call *call)
{
    if (!call->op || op_field_index(call->op, "strict") < 0)
        return false;
    return op_given(call, "strict") || !op_given(call, "no-strict");
}

bool op_allows(const op_call *call, op_warning code)
{
    const op_value *allowed = op_arg(call, "allow");

    for (uint64_t i = 0; i < allowed->number; i++)
        if (strcmp(allowed->items[i], table[code].code) == 0)
            return true;
    return false;
}

bool op_refuses(const op_call *call, op_warning code)
{
    return table[code].risk != OP_ADVICE && op_is_strict(call) && !op_allows(call, code);
}

bool op_is_doubt(const char *name)
{
    const op_warning code = find_code(name, strlen(name));
    return code < OP_WARNING_COUNT && table[code].risk != OP_ADVICE;
}

bool op_is_warning_code(const char *name)
{
    static const char *const retired[] = {OP_RETIRED_WARNINGS};

    for (size_t i = 0; i < sizeof retired / sizeof *retired; i++)
        if (strcmp(name, retired[i]) == 0)
            return true;
    return find_code(name, strlen(name)) < OP_WARNING_COUNT;
}

sluice_status op_check_allowed_codes(const op_call *call, sluice_error *err)
{
    const int field = op_field_index(call->op, "allow");

    for (uint64_t i = 0; field >= 0 && i < call->values[field].number; i++) {
        const char *name = call->values[field].items[i];
        st_nearest nearest;
        if (op_is_warning_code(name))
            continue;
        st_nearest_begin(&nearest, name);
        for (op_warning code = 0; code < OP_WARNING_COUNT; code++)
            st_nearest_offer(&nearest, table[code].code);
        (void)pf_fail_private(err, SLUICE_USAGE, "--allow names an unknown code",
                              "--allow: no warning has the code \"%s\"", name);
        if (nearest.best)
            pf_hint(err, "did you mean \"%s\"?", nearest.best);
        else
            pf_hint(err, "give one code at a time, as the refusal names it");
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

/* The refused code that was first raised after warning number `after`; OP_WARNING_COUNT if there is none. */
static op_warning next_refused(const op_call *call, size_t after)
{
    const op_warnings *all = call->warnings;
    op_warning next = OP_WARNING_COUNT;

    for (op_warning code = 0; all && code < OP_WARNING_COUNT; code++) {
        const size_t first = all->codes[code].first;
        const bool is_earlier = next == OP_WARNING_COUNT || first < all->codes[next].first;
        if (first > after && is_earlier && op_refuses(call, code))
            next = code;
    }
    return next;
}

static const char *first_text(const op_warnings *all, op_warning code)
{
    const kept_warning *kept = find_kept(all, code, NULL);
    return kept ? kept->text : table[code].meaning;
}

/* Joins the refused codes. Returns whether they all fit. */
static bool list_refused(const op_call *call, const char *separator, char list[CODES_LISTED * CODE_BYTES])
{
    op_warning code = next_refused(call, 0);
    size_t length = 0;

    for (unsigned i = 0; i < CODES_LISTED && code < OP_WARNING_COUNT; i++) {
        PF_ALWAYS(strlen(separator) + strlen(table[code].code) < CODE_BYTES);
        length += (size_t)snprintf(list + length, CODE_BYTES, "%s%s", i > 0 ? separator : "", table[code].code);
        code = next_refused(call, call->warnings->codes[code].first);
    }
    return code == OP_WARNING_COUNT;
}

sluice_status op_warnings_check(const op_call *call, sluice_error *err)
{
    const op_warning first = next_refused(call, 0);
    char codes[CODES_LISTED * CODE_BYTES], message[sizeof codes + 64];

    if (first == OP_WARNING_COUNT)
        return SLUICE_OK;
    const bool is_complete = list_refused(call, ", ", codes);
    const char *subject = op_given(call, "strict") ? "--strict" : "Sluice";
    (void)snprintf(message, sizeof message, "%s refuses the warning%s %s%s", subject, strchr(codes, ',') ? "s" : "",
                   codes, is_complete ? "" : " and others");
    (void)pf_fail_private_for(err, SLUICE_CONSTRAINT_CHECK, PF_REASON_STRICT, message, "%s: %s", message,
                              first_text(call->warnings, first));
    (void)list_refused(call, " --allow ", codes);
    pf_hint(err, "remove the cause; or, if the data is as you intend, add: --allow %s", codes);
    pf_details(err, "{\"warning\":\"%s\"}", table[first].code);
    return SLUICE_CONSTRAINT_CHECK;
}

sluice_status op_warnings_try(op_call *call, op_raise_fn *warn, const void *context, sluice_error *err)
{
    const size_t mark = op_warnings_mark(call);
    void (*const event)(void *, const char *) = call->event;

    PF_ALWAYS(call->warnings && !call->warnings->is_on_trial);
    call->warnings->is_on_trial = true;
    call->event = NULL;
    sluice_status status = warn(call, context, err);
    if (status == SLUICE_OK)
        status = op_warnings_check(call, err);
    op_warnings_withdraw(call, mark);
    call->warnings->is_on_trial = false;
    call->event = event;
    return status;
}

/* ---- the result ---- */

static void put_warning(st_json *json, op_warning code, const char *text)
{
    st_json_object(json);
    op_put_text(json, "code", table[code].code);
    op_put_text(json, "risk", risk_names[table[code].risk]);
    op_put_text(json, "text", text);
    st_json_object_end(json);
}

void op_put_warning_items(const op_call *call, st_json *json)
{
    const op_warnings *all = call->warnings;

    for (size_t i = 0; all && i < all->kept.count; i++)
        put_warning(json, all->kept.items[i].code, all->kept.items[i].text);
    for (op_warning code = 0; all && code < OP_WARNING_COUNT; code++)
        if (all->codes[code].first > 0 && all->codes[code].kept == 0)
            put_warning(json, code, table[code].meaning);
}

void op_put_warnings(op_call *call)
{
    /* A refused warning here was raised too late to stop the commit. */
    PF_ASSERT(call->receipt.repeated || call->rerun || next_refused(call, 0) == OP_WARNING_COUNT);
    op_put_array(&call->json, OP_WARNINGS_MEMBER);
    op_put_warning_items(call, &call->json);
    st_json_array_end(&call->json);
}
