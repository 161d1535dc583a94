/*
 * Building a text query, and its plain syntax (see text_query.h).
 */
#include "store/search/text_query.h"
#include "store/format/utf8.h"

#define PATTERNS_MAX 128u /* each may read all words of an index */

static sluice_status check_count(size_t count, uint32_t limit, const char *what, sluice_error *err)
{
    return count <= limit
               ? SLUICE_OK
               : pf_fail(err, SLUICE_RESOURCE_LIMIT, "the search text has more than %u %s: shorten it", limit, what);
}

sluice_status st_query_add_clause(st_text_query *query, uint32_t parent, st_occur occur, sluice_error *err)
{
    const char *property = query->clauses.count ? query->clauses.items[parent].property : NULL;
    return PF_ARRAY_PUSH(&query->clauses, err,
                         (st_clause){parent, occur, (uint32_t)query->words.count, .property = property, .boost = 1});
}

static bool is_same_term(const st_query_term *a, const st_query_term *b)
{
    return a->kind == b->kind && a->kind != ST_TERM_RANGE && a->edits == b->edits &&
           st_compare_words(a->text, b->text) == 0;
}

static sluice_status decode_points(st_text_query *query, st_query_term *term, sluice_error *err)
{
    const uint8_t *bytes = term->text.bytes;
    uint32_t *points = NULL;
    PF_TRY(PF_ARENA_NEW(&query->arena, points, term->text.length, err));
    for (size_t at = 0; at < term->text.length;)
        at += st_utf8_get(bytes + at, term->text.length - at, &points[term->characters++]);
    term->points = points;
    return SLUICE_OK;
}

sluice_status st_query_add_term(st_text_query *query, st_query_term term, sluice_error *err)
{
    st_clause *leaf = &query->clauses.items[query->clauses.count - 1];
    st_query_word word = {0};
    PF_ASSERT(leaf->first + leaf->count == query->words.count);
    while (word.term < query->terms.count && !is_same_term(&query->terms.items[word.term], &term))
        word.term++;
    if (word.term == query->terms.count) {
        /* The exact limit applies once the stop words are dropped. */
        PF_TRY(check_count(query->terms.count / 2, ST_SEARCH_TERMS_MAX, "distinct words", err));
        PF_TRY(check_count(query->patterns += term.kind >= ST_TERM_FUZZY, PATTERNS_MAX, "patterns", err));
        if (term.kind == ST_TERM_FUZZY)
            PF_TRY(decode_points(query, &term, err));
        term.text.bytes = pf_arena_copy(&query->arena, term.text.length ? term.text.bytes : "", term.text.length);
        term.upper.bytes = pf_arena_copy(&query->arena, term.upper.length ? term.upper.bytes : "", term.upper.length);
        PF_TRY(query->arena.failed ? pf_fail_memory(err) : PF_ARRAY_PUSH(&query->terms, err, term));
        query->needs_text |= term.kind != ST_TERM_STEM;
        query->initials[*(const uint8_t *)term.text.bytes] = true;
        if (term.kind == ST_TERM_REGEX)
            PF_TRY(st_pattern_compile(term.text.bytes, &query->terms.items[word.term].regex, err));
    }
    for (uint32_t i = 0; i < leaf->count; i++)
        if (query->words.items[leaf->first + i].term == word.term)
            word.repeats = leaf->count - i;
    query->phrase_words += leaf->quoted;
    PF_TRY(check_count(++leaf->count > query->phrase_words ? leaf->count : query->phrase_words, ST_SEARCH_TERMS_MAX,
                       "words in phrases", err));
    return PF_ARRAY_PUSH(&query->words, err, word);
}

/* ---- words ---- */

typedef struct splitting {
    st_text_query *query;
    uint32_t parent;
    bool phrase, acronym, clitic;
    uint32_t count, at; /* of a phrase's words */
} splitting;

static sluice_status count_word(void *context, st_datum word, sluice_error *err)
{
    (void)word, (void)err;
    ((splitting *)context)->count++;
    return SLUICE_OK;
}

static sluice_status add_word(void *context, st_datum word, sluice_error *err)
{
    splitting *split = context;
    st_text_query *query = split->query;
    const bool minor = split->clitic || (!split->acronym && st_analyzer_is_stop_word(query->analyzer, word));
    const bool first = !split->phrase || split->at == 0, last = !split->phrase || ++split->at == split->count;
    uint8_t wildcard[6] = {ST_ANY_TEXT};
    st_query_term term = {0};
    if ((first || last) && st_analyzer_is_half_pair(query->analyzer, word)) {
        *(uint8_t *)mempcpy(wildcard + 1, word.bytes, word.length) = ST_ANY_TEXT;
        term = (st_query_term){ST_TERM_CHARACTER, .text = {wildcard + !first, first + word.length + last}};
    } else {
        PF_TRY(st_analyzer_stem(query->analyzer, word, &term.text, err));
    }
    PF_TRY(split->phrase ? SLUICE_OK : st_query_add_clause(query, split->parent, ST_SHOULD, err));
    PF_TRY(st_query_add_term(query, term, err));
    query->words.items[query->words.count - 1].minor = minor;
    return SLUICE_OK;
}

sluice_status st_query_add_phrase(st_text_query *query, st_datum text, sluice_error *err)
{
    splitting split = {query, .phrase = true};
    PF_TRY(st_analyzer_split(query->analyzer, text, count_word, &split, err));
    return st_analyzer_split(query->analyzer, text, add_word, &split, err);
}

/* Its bytes, or 0. */
static size_t apostrophe_at(const char *at, const char *end)
{
    return at < end && *at == '\'' ? 1 : end - at >= 3 && memcmp(at, "’", 3) == 0 ? 3 : 0;
}

static size_t word_length(const char *from, const char *end)
{
    const char *at = from;
    while (at < end && st_is_word_byte((uint8_t)*at) && !apostrophe_at(at, end))
        at++;
    return (size_t)(at - from);
}

/* "WHO" is no stop word, unless the whole text is in capitals. */
static bool is_acronym(const st_text_query *query, const char *word, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (word[i] < 'A' || word[i] > 'Z')
            return false;
    return query->mixed_case && length > 1 && !st_ascii_is(word, length, "and") && !st_ascii_is(word, length, "or") &&
           !st_ascii_is(word, length, "not");
}

/* Other short words before an apostrophe carry the meaning, as in the Turkish "AB'nin". */
static bool is_elided(const char *word, size_t length)
{
    return length == 1 ? strchr("cdjlmnst", *word | 32) != NULL
                       : st_ascii_is(word, length, "qu") || st_ascii_is(word, length, "un");
}

/* A clitic is one or two letters that an apostrophe joins to a word, as in "Bob's" and "l'eau". */
sluice_status st_query_add_words(st_text_query *query, uint32_t parent, st_datum text, bool joins, sluice_error *err)
{
    splitting split = {query, .parent = parent};
    size_t before = 0; /* the length of a word that an apostrophe joins to this one */
    if (!st_analyzer_is_for_prose(query->analyzer))
        return st_analyzer_split(query->analyzer, text, add_word, &split, err);
    for (const char *at = text.bytes, *end = at + text.length; at < end;) {
        const size_t length = word_length(at, end);
        const char *next = at + length;
        while (joins && length && next < end && (*next == '.' || *next == '_') && word_length(next + 1, end))
            next += 1 + word_length(next + 1, end);
        const size_t mark = apostrophe_at(next, end), after = mark ? word_length(next + mark, end) : 0;
        split.clitic =
            mark ? after > length && is_elided(at, length) : length <= 2 && (uint8_t)*at > '9' && before >= length;
        split.acronym = is_acronym(query, at, length);
        if (next == at + length) {
            PF_TRY(st_analyzer_split(query->analyzer, (st_datum){at, length}, add_word, &split, err));
        } else {
            PF_TRY(st_query_add_clause(query, parent, ST_SHOULD, err));
            PF_TRY(st_query_add_phrase(query, (st_datum){at, (size_t)(next - at)}, err));
        }
        before = mark ? length : 0;
        at = next + (mark ? mark : next < end);
    }
    return SLUICE_OK;
}

/* ---- the plain syntax ---- */

static bool is_space(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

/* The closing mark, if `at` opens a phrase. Marks must enclose words and stand between spaces, unlike those in 5", a="b"
 * or f("b"). A sentence's punctuation may come between a mark and its space. */
static const char *phrase_end(const char *text, const char *at)
{
    if (*at != '"' || is_space(at[1]))
        return NULL;
    const char *before = at > text && at[-1] == '(' ? at - 1 : at;
    const char *end = before == text || is_space(before[-1]) ? strchr(at + 1, '"') : NULL;
    if (!end || is_space(end[-1]))
        return NULL;
    const char *after = end + 1 + strspn(end + 1, ".,;:!?)");
    return *after == '\0' || is_space(*after) ? end : NULL;
}

static sluice_status parse_plain(st_text_query *query, const char *text, bool literal, sluice_error *err)
{
    const char *rest = text, *at = text;
    for (; *at; at++) {
        const char *end = literal ? NULL : phrase_end(text, at);
        if (!end)
            continue;
        PF_TRY(st_query_add_words(query, 0, (st_datum){rest, (size_t)(at - rest)}, false, err));
        PF_TRY(st_query_add_clause(query, 0, ST_MUST, err));
        query->clauses.items[query->clauses.count - 1].quoted = true;
        PF_TRY(st_query_add_phrase(query, (st_datum){at + 1, (size_t)(end - at - 1)}, err));
        query->clauses.count -= query->clauses.items[query->clauses.count - 1].count == 0;
        rest = (at = end) + 1;
    }
    return st_query_add_words(query, 0, (st_datum){rest, (size_t)(at - rest)}, false, err);
}

/* ---- the finished tree ---- */

static void mark_groups(st_text_query *query)
{
    for (st_clause *root = query->clauses.items, *clause = root + query->clauses.count; --clause > root;) {
        for (uint32_t i = 0; i < clause->count; i++)
            clause->major |= !query->words.items[clause->first + i].minor;
        root[clause->parent].major |= clause->major && clause->occur != ST_MUST_NOT;
        root[clause->parent].quoted |= clause->quoted;
        root[clause->parent].has_required |= clause->occur == ST_MUST;
    }
}

/* An optional clause of minor words is ignored, unless its group has nothing else: "to be or not to be". */
static void weigh_clause(st_text_query *query, st_clause *clause, bool lucene)
{
    const st_clause *root = query->clauses.items, *group = root + clause->parent;
    if (group->occur == ST_IGNORED || (clause->occur == ST_SHOULD && !clause->major && group->major &&
                                       !clause->quoted && clause->property == group->property)) {
        clause->occur = ST_IGNORED;
        return;
    }
    clause->boost *= group->boost;
    clause->scores = group->scores && clause->occur != ST_MUST_NOT;
    clause->required = group->required && clause->occur == ST_MUST;
    query->flat &= clause->occur == ST_SHOULD && clause->count <= 1 && !clause->property;
    for (uint32_t i = 0; i < clause->count; i++) {
        st_query_word *word = &query->words.items[clause->first + i];
        st_query_term *term = &query->terms.items[word->term];
        word->minor &= lucene ? clause->major : root->major;
        term->needed = true;
        term->required |= clause->required;
        term->boost += clause->scores && !word->minor ? clause->boost : 0;
        query->needs_words |= st_term_needs_words(term);
    }
}

static void drop_terms(st_text_query *query)
{
    while (query->terms.count > 0)
        st_pattern_free(query->terms.items[--query->terms.count].regex);
    query->words.count = query->patterns = query->phrase_words = 0;
}

static sluice_status parse_lucene_or_plain(st_text_query *query, const st_search_request *request, sluice_error *err)
{
    sluice_error own = {0};
    const sluice_status status = st_query_parse_lucene(query, request, &own);
    if (status != SLUICE_INPUT_SYNTAX) {
        if (status != SLUICE_OK && err)
            *err = own;
        return status;
    }
    drop_terms(query);
    query->clauses.count = 1;
    query->unknown_field = NULL;
    query->problem = pf_arena_format(&query->arena, "%s", own.text);
    return query->problem ? parse_plain(query, request->text, false, err) : pf_fail_memory(err);
}

sluice_status st_query_parse(st_text_query *query, const st_search_request *request, sluice_error *err)
{
    const char *text = request->text;
    const size_t length = strnlen(text, ST_SEARCH_TEXT_MAX + 1);
    size_t needed = 0;
    if (length > ST_SEARCH_TEXT_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the search text is longer than %u bytes: shorten it",
                       ST_SEARCH_TEXT_MAX);
    if (!st_utf8_is_valid(text, length))
        return pf_fail(err, SLUICE_USAGE, "the search text is not UTF-8");
    if (request->lucene && request->literal)
        return pf_fail(err, SLUICE_USAGE, "--lucene and --literal exclude each other: give one");
    memset(query->initials, !st_analyzer_keeps_initial(query->analyzer), sizeof query->initials);
    query->mixed_case = strpbrk(text, "abcdefghijklmnopqrstuvwxyz") != NULL;
    PF_TRY(st_query_add_clause(query, 0, ST_MUST, err));
    if (!request->lucene)
        PF_TRY(parse_plain(query, text, request->literal, err));
    else if (request->fields) /* it may be prose */
        PF_TRY(parse_lucene_or_plain(query, request, err));
    else
        PF_TRY(st_query_parse_lucene(query, request, err));
    query->flat = query->clauses.items[0].scores = query->clauses.items[0].required = true;
    mark_groups(query);
    for (size_t i = 1; i < query->clauses.count; i++)
        weigh_clause(query, &query->clauses.items[i], request->lucene && !query->problem);
    for (size_t i = 0; i < query->terms.count; i++)
        needed += query->terms.items[i].needed;
    if (needed > 0 || request->lucene || request->vector) /* the vector then ranks alone */
        return check_count(needed, ST_SEARCH_TERMS_MAX, "distinct words", err);
    pf_fail(err, SLUICE_USAGE, "the search text has no words");
    pf_hint(err, "a word consists of letters or digits; punctuation and symbols are not indexed");
    return SLUICE_USAGE;
}

void st_query_free(st_text_query *query)
{
    drop_terms(query);
    st_analyzer_close(query->analyzer);
    pf_arena_free(&query->arena);
    pf_buffer_free(&query->row_text);
    free(query->terms.items);
    free(query->words.items);
    free(query->clauses.items);
    free(query->row.items);
}
