/*
 * Patterns (pattern.h). Compiled once, with machine code where PCRE2 can; a match block is kept with the pattern, so
 * that matching a short value allocates nothing. The work allowed grows with the value. Where the machine code gives up,
 * the interpreter decides, so a value that is valid without JIT is valid with it.
 *
 * One of PCRE2's steps can scan the whole value, and only a callout can interrupt it. Callouts are slow, so a watched
 * match first runs without them, for as many steps as are sure to be brief. If the callouts cannot decide, as when they
 * make the pattern too large, the match restarts with twice the steps each time, and polls in between.
 */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "store/value/pattern.h"
#include "store/format/utf8.h"
#include <ctype.h>
#include <pcre2.h>
#include <stdlib.h>
#include <string.h>

#define MATCH_LIMIT    100000u      /* steps for one value, */
#define STEPS_PER_BYTE 64u          /* and for each of its bytes */
#define MEMORY_MAX     (256u << 20) /* for backtracking */
#define FIRST_STACK    (256u << 10)
#define FIRST_WORK     (1u << 17) /* steps times bytes: before the first poll, */
#define POLL_WORK      (1u << 26) /* and between two polls */
#define FIRST_STEPS    8u         /* enough for a simple pattern on a value of any length */
#define OPTIONS        (PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C)

struct st_pattern {
    pcre2_code *code;
    pcre2_code *with_callouts; /* compiled when first needed */
    pcre2_match_data *data;
    pcre2_match_context *context;
    uint32_t options;
    size_t length;
    char text[];
};

typedef struct matching {
    st_pattern *pattern;
    const void *value;
    size_t length;
    st_match_watch *watch;
    size_t from;
    uint64_t limit;     /* of steps */
    uint64_t step_work; /* the bytes that one step may read */
    uint64_t work;      /* since the last poll */
    uint64_t callouts;  /* that are still allowed */
    size_t position;    /* at the last callout */
} matching;

sluice_status st_pattern_compile(const char *text, st_pattern **ret_pattern, sluice_error *err)
{
    return st_pattern_compile_for(text, ST_PATTERN_WHOLE, ret_pattern, err);
}

sluice_status st_pattern_compile_for(const char *text, st_pattern_use use, st_pattern **ret_pattern, sluice_error *err)
{
    int code = 0;
    PCRE2_SIZE offset = 0;
    const size_t length = strlen(text);
    st_pattern *pattern = calloc(1, sizeof(*pattern) + length + 1);
    if (!pattern)
        return pf_fail_memory(err);
    pattern->options = OPTIONS | (use == ST_PATTERN_WHOLE ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0);
    pattern->length = length;
    memcpy(pattern->text, text, length + 1);
    pattern->code = pcre2_compile((PCRE2_SPTR)text, length, pattern->options, &code, &offset, NULL);
    if (!pattern->code) {
        PCRE2_UCHAR reason[128] = {0};
        (void)pcre2_get_error_message(code, reason, sizeof(reason));
        st_pattern_free(pattern);
        return pf_fail(err, SLUICE_INPUT_SYNTAX, "invalid pattern: %s at character %llu", (const char *)reason,
                       (unsigned long long)st_utf8_code_points(text, offset) + 1);
    }
    (void)pcre2_jit_compile(pattern->code, PCRE2_JIT_COMPLETE); /* without it the interpreter matches */
    pattern->data = use == ST_PATTERN_WHOLE ? pcre2_match_data_create(1, NULL)
                                            : pcre2_match_data_create_from_pattern(pattern->code, NULL);
    pattern->context = pcre2_match_context_create(NULL);
    if (!pattern->data || !pattern->context) {
        st_pattern_free(pattern);
        return pf_fail_memory(err);
    }
    (void)pcre2_set_heap_limit(pattern->context, MEMORY_MAX >> 10);
    *ret_pattern = pattern;
    return SLUICE_OK;
}

void st_pattern_free(st_pattern *pattern)
{
    if (!pattern)
        return;
    pcre2_match_context_free(pattern->context);
    pcre2_match_data_free(pattern->data);
    pcre2_code_free(pattern->code);
    pcre2_code_free(pattern->with_callouts);
    free(pattern);
}

static int run(const matching *m, const pcre2_code *code, uint64_t steps, uint32_t options)
{
    const st_pattern *pattern = m->pattern;
    (void)pcre2_set_match_limit(pattern->context, steps < INT32_MAX ? (uint32_t)steps : INT32_MAX);
    return pcre2_match(code, m->value, m->length, m->from, PCRE2_NO_UTF_CHECK | options, pattern->data,
                       pattern->context);
}

static bool is_stopped(st_match_watch *watch)
{
    if (watch && watch->step && watch->status == SLUICE_OK)
        watch->status = watch->step(watch->context, 0, watch->err);
    return watch && watch->status != SLUICE_OK;
}

/* False only for the common items that match many characters, or start a group. */
static bool may_be_literal(const char *item)
{
    if (item[0] == '[')
        return item[1] != '^' && !(isalnum((unsigned char)item[1]) && item[2] == '-' && item[3] != item[1]);
    if (item[0] == '\\')
        return !strchr("bdswBDSW", item[1]);
    return item[0] != '(' || item[1] == '?';
}

/* Without callouts, machine code backtracks to the next occurrence of a literal in one step. So that the limit is no
 * stricter with them, backtracking to a literal is not counted, and a step may call out at each item of the pattern. */
static int call_out(pcre2_callout_block *block, void *context)
{
    matching *m = context;
    const bool counts =
        block->current_position > m->position || !may_be_literal(m->pattern->text + block->pattern_position);
    if (counts && --m->callouts == 0)
        return PCRE2_ERROR_CALLOUT;
    m->position = block->current_position;
    m->work += m->step_work;
    if (m->work < POLL_WORK)
        return 0;
    m->work = 0;
    return is_stopped(m->watch) ? PCRE2_ERROR_CALLOUT : 0;
}

/* PCRE2_ERROR_MATCHLIMIT: undecided. PCRE2_ERROR_CALLOUT: stopped, or beyond the limit. */
static int run_with_callouts(matching *m, uint32_t options)
{
    st_pattern *pattern = m->pattern;
    const bool interprets = options & PCRE2_NO_JIT;
    int got = 0;
    if (!pattern->with_callouts) {
        PCRE2_SIZE offset = 0;
        pattern->with_callouts = pcre2_compile((PCRE2_SPTR)pattern->text, pattern->length,
                                               pattern->options | PCRE2_AUTO_CALLOUT, &got, &offset, NULL);
        if (!pattern->with_callouts)
            return PCRE2_ERROR_MATCHLIMIT;
        (void)pcre2_jit_compile(pattern->with_callouts, PCRE2_JIT_COMPLETE);
    }
    m->callouts = m->limit * (pattern->length + 1);
    (void)pcre2_set_callout(pattern->context, call_out, m);
    got = run(m, pattern->with_callouts, interprets ? m->limit : INT32_MAX, options);
    (void)pcre2_set_callout(pattern->context, NULL, NULL);
    return interprets && got == PCRE2_ERROR_MATCHLIMIT ? PCRE2_ERROR_CALLOUT : got;
}

static int run_watched(matching *m, uint32_t options)
{
    /* A search gets its steps again at each starting point, so only callouts can interrupt that of a long value. */
    if (m->watch && !(m->pattern->options & PCRE2_ANCHORED) && m->length - m->from > POLL_WORK / FIRST_WORK)
        return run_with_callouts(m, options);
    for (uint64_t work = FIRST_WORK;; work = work < POLL_WORK ? POLL_WORK : 2 * work) {
        const uint64_t steps = m->watch ? FIRST_STEPS + work / m->step_work : m->limit;
        int got = run(m, m->pattern->code, steps < m->limit ? steps : m->limit, options);
        if (got == PCRE2_ERROR_MATCHLIMIT && steps < m->limit && work == POLL_WORK)
            got = run_with_callouts(m, options);
        if (got != PCRE2_ERROR_MATCHLIMIT || steps >= m->limit || is_stopped(m->watch))
            return got;
    }
}

st_match st_pattern_match(st_pattern *pattern, const void *value, size_t length, st_match_watch *watch)
{
    return st_pattern_match_from(pattern, value, length, 0, watch);
}

size_t st_pattern_groups(const st_pattern *pattern, const size_t **ret_offsets)
{
    *ret_offsets = pcre2_get_ovector_pointer(pattern->data);
    return pcre2_get_ovector_count(pattern->data);
}

const char *st_pattern_group_name(const st_pattern *pattern, size_t index, size_t *ret_group)
{
    uint32_t count, size;
    PCRE2_SPTR table;
    if (pcre2_pattern_info(pattern->code, PCRE2_INFO_NAMECOUNT, &count) != 0 || index >= count ||
        pcre2_pattern_info(pattern->code, PCRE2_INFO_NAMEENTRYSIZE, &size) != 0 ||
        pcre2_pattern_info(pattern->code, PCRE2_INFO_NAMETABLE, &table) != 0)
        return NULL;
    PCRE2_SPTR entry = table + index * size; /* the number in two big-endian bytes, and then the name */
    *ret_group = (size_t)entry[0] << 8 | entry[1];
    return (const char *)entry + 2;
}

st_match st_pattern_match_from(st_pattern *pattern, const void *value, size_t length, size_t from,
                               st_match_watch *watch)
{
    const uint64_t steps = MATCH_LIMIT + (uint64_t)STEPS_PER_BYTE * length;
    matching m = {pattern,
                  length ? value : "",
                  length,
                  watch,
                  from,
                  .limit = steps < INT32_MAX ? steps : INT32_MAX,
                  .step_work = 1 + (uint64_t)length + pattern->length};
    int got = run_watched(&m, 0);
    for (size_t size = FIRST_STACK; got == PCRE2_ERROR_JIT_STACKLIMIT && size <= MEMORY_MAX; size *= 4) {
        pcre2_jit_stack *stack = pcre2_jit_stack_create(size, size, NULL);
        if (!stack)
            break;
        pcre2_jit_stack_assign(pattern->context, NULL, stack);
        got = run_watched(&m, 0);
        pcre2_jit_stack_assign(pattern->context, NULL, NULL);
        pcre2_jit_stack_free(stack);
    }
    if (got < PCRE2_ERROR_NOMATCH && !is_stopped(watch))
        got = run_watched(&m, PCRE2_NO_JIT);
    if (got >= 0)
        return ST_MATCH_YES;
    return got == PCRE2_ERROR_NOMATCH ? ST_MATCH_NO : ST_MATCH_LIMIT;
}
