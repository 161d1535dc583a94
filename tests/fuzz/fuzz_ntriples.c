/*
 * N-Triples and N-Quads: every line is refused unchanged, or gives valid terms and a value that can be written as JSON.
 */
#include "ops/input/rdf/triples.h"
#include "store/format/json.h"
#include "tests/fuzz/support.h"
#include "worker/ingest/ntriples.h"

static void check_term(wk_name term, const char *line, const char *end, bool is_resource)
{
    fuzz_demand(term.text >= line && term.text + term.length <= end && st_utf8_is_valid(term.text, term.length));
    fuzz_demand(!is_resource || (term.length >= 2 && memchr(term.text, ':', term.length)));
    for (size_t i = 0; is_resource && i < term.length; i++)
        fuzz_demand((uint8_t)term.text[i] >= ' ');
}

static void check_literal(const wk_triple *triple)
{
    pf_buffer text = {0};
    rdf_value value = {0};
    uint64_t room;
    st_json json;

    if (rdf_read_literal(triple->object, triple->datatype, &room, &value) != RDF_CONVERTED)
        fuzz_demand(value.kind == RDF_STRING && value.datum.bytes == triple->object.text);
    fuzz_demand(value.kind < RDF_CLASS && rdf_compare_values(&value, &value) == 0);
    st_json_begin(&json, &text);
    rdf_put_json(&json, &value, 1, true);
    fuzz_demand(st_json_end(&json, false, NULL) == SLUICE_OK);
    pf_buffer_free(&text);
}

static void check_lines(const uint8_t *data, size_t size, bool quads)
{
    char *text = calloc(size + 1 + WK_TRIPLE_SLACK, 1);

    if (!text)
        abort();
    if (size > 0)
        memcpy(text, data, size);
    text[size] = '\n';
    for (char *line = text, *end; line < text + size; line = end + 1) {
        const uint8_t *given = data + (line - text);
        wk_triple triple;
        end = wk_triple_parse(line, quads, &triple);
        const size_t length = (size_t)(end - line);
        fuzz_demand(end <= text + size && (*end == '\n' || *end == '\r'));
        fuzz_demand(!memchr(given, '\n', length) && !memchr(given, '\r', length));
        if (!triple.subject.text) {
            fuzz_demand(memcmp(line, given, length) == 0 && (!triple.problem || triple.problem_at <= length));
            continue;
        }
        fuzz_demand(!triple.problem && (quads || triple.graph.length == 0));
        check_term(triple.subject, line, end, true);
        check_term(triple.predicate, line, end, true);
        check_term(triple.object, line, end, !triple.is_literal);
        if (triple.datatype.length > 0)
            check_term(triple.datatype, line, end, true);
        if (triple.is_literal)
            check_literal(&triple);
    }
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_lines(data, size, false);
    check_lines(data, size, true);
    return 0;
}
