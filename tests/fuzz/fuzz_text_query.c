/*
 * A search text of any bytes, in both syntaxes and with each kind of analyzer, against a row of the same text.
 * A verdict from the terms alone agrees with that from the words, and no credit exceeds its bound.
 */
#include "store/search/text_query.h"
#include "support.h"

static void match(st_text_query *query, const char *text)
{
    st_verdict rough = ST_FAILS, exact = ST_FAILS;
    query->property = "t";
    fuzz_demand(st_analyzer_split(query->analyzer, (st_datum){text, strlen(text)}, st_query_add_row_word, query,
                                  NULL) == SLUICE_OK);
    fuzz_demand(st_query_add_row_word(query, (st_datum){"", 0}, NULL) == SLUICE_OK);
    if (st_query_count_row(query, &(uint32_t){0}, NULL) == SLUICE_RESOURCE_LIMIT) /* a regular expression */
        return;
    fuzz_demand(st_query_match(query, false, &rough, NULL) == SLUICE_OK);
    fuzz_demand(st_query_match(query, true, &exact, NULL) == SLUICE_OK);
    fuzz_demand(rough == ST_UNDECIDED || rough == exact);
    for (size_t i = 0; i < query->terms.count && exact == ST_HOLDS; i++) {
        const st_query_term *term = &query->terms.items[i];
        fuzz_demand(term->credit <= term->boost && (!term->required || term->frequency > 0));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const analyzers[] = {"english", "turkish-folding", "code", "simple", "whitespace", "keyword"};
    static const char *const fields[] = {"t", NULL};
    char *text = strndup((const char *)data, size);
    fuzz_demand(text != NULL);
    for (size_t i = 0; i < 2 * (sizeof analyzers / sizeof *analyzers); i++) {
        st_text_query query = {0};
        fuzz_demand(st_analyzer_open(analyzers[i / 2], &query.analyzer, NULL) == SLUICE_OK);
        st_search_request request = {text, .lucene = i % 2};
        if (i % 4 == 1) /* as in the procedures, where invalid text is searched as words */
            request.fields = fields;
        const sluice_status status = st_query_parse(&query, &request, NULL);
        const bool is_invalid = status == SLUICE_INPUT_SYNTAX && request.lucene && !request.fields;
        fuzz_demand(is_invalid || status == SLUICE_OK || status == SLUICE_USAGE || status == SLUICE_RESOURCE_LIMIT);
        if (status == SLUICE_OK)
            match(&query, text);
        st_query_free(&query);
    }
    free(text);
    return 0;
}
