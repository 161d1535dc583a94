/*
 * The first step of an RDF import (rdf.h): from lines to runs.
 *
 * The inputs count as one sequence of bytes, which is divided into ranges, so many small files share a task. A line belongs to
 * the range in which it starts. It ends with LF, CR LF or CR.
 *
 * The result of a task is a range_summary, then an array of file_count, the terms, the blocks of bad lines, and a fault.
 */
#include "ops/input/rdf/triples.h"
#include "platform/utf8_boundary.h"
#include "worker/ingest/ntriples.h"
#include <stdio.h>

#define RDF_TYPE       "http://www.w3.org/1999/02/22-rdf-syntax-ns#type"
#define PARTITIONS_MAX 2048u /* each task of the next step reads from every run */
#define WINDOW_BYTES   ((size_t)128 << 10)
#define BLOCK_BYTES    ((size_t)256 << 10)
#define IRI_KEY_MAX    (ST_KEY_BYTES_MAX - 4)
#define KEY_PREFIX     900u /* bytes of a longer IRI or label that remain in its key, before their digest */
#define RECENT_KEYS    4096u
#define TERM_IRI_MAX   4096u

typedef struct range_summary {
    uint64_t table, lines;
    rdf_finding malformed, named_graphs;
    rdf_graphs graphs;
} range_summary;

typedef struct file_count {
    uint64_t file, triples;
    uint64_t first_line; /* the lines of the range before the file starts; UINT64_MAX: it starts in another */
} file_count;

typedef struct partition {
    pf_buffer records;
    uint32_t keys, values;
} partition;

typedef struct used_term {
    uint64_t hash, triples;
    size_t text; /* its offset in parser.term_texts */
} used_term;

typedef struct parser {
    const rdf_import *import;
    partition *partitions;
    pf_buffer window, run;
    /* Of the current task: */
    range_summary summary;
    PF_ARRAY(file_count) files;
    PF_ARRAY(used_term) terms;
    pf_number_map term_positions;
    pf_buffer term_texts;
    pf_buffer bad_lines, blocks;
    rdf_block bad_block;
    wk_fault fault;
    uint32_t file;
    partition *current;                /* of the last subject; NULL: there is none in this file */
    size_t subject_at, subject_length; /* its key in that partition's records */
    pf_xxh128 recent[RECENT_KEYS];     /* keys that the run has, so that a frequent object is mentioned once */
    uint8_t keys[2][ST_KEY_BYTES_MAX];
} parser;

static inline st_datum datum_of(wk_name name)
{
    return (st_datum){name.text, name.length};
}

static void add_finding(rdf_finding *finding, uint64_t count, uint64_t first)
{
    finding->first = finding->count ? finding->first : first;
    finding->count += count;
}

/* ---- terms ---- */

uint64_t rdf_hash_term(rdf_role role, wk_name iri, wk_name qualifier)
{
    const uint64_t hash = pf_xxh64_of(iri.text, iri.length) + role;
    return qualifier.length ? hash * 31 + pf_xxh64_of(qualifier.text, qualifier.length) : hash;
}

static sluice_status refuse_terms(sluice_error *err)
{
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "there are more than %u classes and predicates, counting each language",
            RDF_TERMS_MAX);
    pf_hint(err, "select the predicates that you need, for example with grep");
    return SLUICE_RESOURCE_LIMIT;
}

/* `mark` precedes the qualifier in the term's text. */
static sluice_status use_term(parser *p, rdf_role role, wk_name iri, const char *mark, wk_name qualifier,
                              uint64_t *ret_hash, sluice_error *err)
{
    const size_t at = pf_number_map_find(&p->term_positions, *ret_hash = rdf_hash_term(role, iri, qualifier));

    if (at != PF_NO_POSITION) {
        p->terms.items[at].triples++;
        return SLUICE_OK;
    }
    if (p->terms.count == RDF_TERMS_MAX)
        return refuse_terms(err);
    PF_TRY(PF_ARRAY_PUSH(&p->terms, err, (used_term){*ret_hash, 1, p->term_texts.length}));
    PF_TRY(pf_number_map_add(&p->term_positions, *ret_hash, p->terms.count - 1, err));
    return pf_buffer_append_format(&p->term_texts, err, "%c%.*s%s%.*s%c", role, (int)iri.length, iri.text,
                                   qualifier.length ? mark : "", (int)qualifier.length,
                                   qualifier.length ? qualifier.text : "", '\0');
}

/* A term that is there already only gains triples. */
static sluice_status rdf_add_term(rdf_import *import, rdf_term term, sluice_error *err)
{
    const size_t at = pf_number_map_find(&import->by_hash, term.hash);

    if (at != PF_NO_POSITION) {
        import->terms.items[at].triples += term.triples;
        return SLUICE_OK;
    }
    if (import->terms.count == RDF_TERMS_MAX)
        return refuse_terms(err);
    if (!(term.text = pf_arena_copy(&import->arena, term.text, strlen(term.text))))
        return pf_fail_memory(err);
    PF_TRY(PF_ARRAY_PUSH(&import->terms, err, term));
    return pf_number_map_add(&import->by_hash, term.hash, import->terms.count - 1, err);
}

/* ---- records ---- */

/* Its first bytes, "-" and its SHA-256. */
static size_t shorten(wk_name text, uint8_t *to)
{
    const pf_sha256 digest = pf_sha256_of(text.text, text.length);
    const size_t length = pf_utf8_character_start(text.text, KEY_PREFIX);

    memcpy(to, text.text, length);
    to[length] = '-';
    pf_sha256_text(&digest, (char *)to + length + 1);
    return length + PF_SHA256_TEXT;
}

static inline st_datum key_of(const parser *p, wk_name resource, uint8_t *room)
{
    if (resource.text[0] != '_')
        return resource.length <= IRI_KEY_MAX ? datum_of(resource) : (st_datum){room, shorten(resource, room)};
    const wk_name label = {resource.text + 2, resource.length - 2};
    room[0] = '_';
    memcpy(room + 1, &p->file, sizeof p->file);
    if (label.length > KEY_PREFIX)
        return (st_datum){room, RDF_BLANK_HEAD + shorten(label, room + RDF_BLANK_HEAD)};
    memcpy(room + RDF_BLANK_HEAD, label.text, label.length);
    return (st_datum){room, RDF_BLANK_HEAD + label.length};
}

static inline sluice_status put_key(parser *p, rdf_kind kind, st_datum key, sluice_error *err)
{
    const pf_xxh128 hash = pf_xxh128_of(key.bytes, key.length);
    pf_xxh128 *recent = &p->recent[hash.low % RECENT_KEYS];
    partition *to = &p->partitions[(hash.high >> 32) * p->import->partitions >> 32];

    if (kind == RDF_MENTION && recent->low == hash.low && recent->high == hash.high)
        return SLUICE_OK;
    *recent = hash;
    PF_TRY(rdf_reserve(&to->records, key.length, err));
    uint8_t *at = to->records.data + to->records.length;
    *at++ = (uint8_t)kind;
    to->records.length = (size_t)(rdf_put_bytes(st_varint_put(at, p->summary.lines), key) - to->records.data);
    to->keys++;
    if (kind == RDF_SUBJECT) {
        p->current = to;
        p->subject_at = to->records.length - key.length;
        p->subject_length = key.length;
    }
    return SLUICE_OK;
}

static inline sluice_status put_value(parser *p, uint64_t term, rdf_kind kind, st_datum value, sluice_error *err)
{
    pf_buffer *records = &p->current->records;

    PF_TRY(rdf_reserve(records, value.length, err));
    uint8_t *at = records->data + records->length;
    *at++ = (uint8_t)kind;
    at = st_varint_put(at, p->summary.lines);
    memcpy(at, &term, sizeof term);
    records->length = (size_t)(rdf_put_bytes(at + sizeof term, value) - records->data);
    p->current->values++;
    return SLUICE_OK;
}

/* Makes it the current subject. An IRI that is too long for its key is also kept as a property. */
static inline sluice_status put_subject(parser *p, wk_name resource, sluice_error *err)
{
    const st_datum key = key_of(p, resource, p->keys[0]);
    uint64_t term;

    if (p->current && rdf_same_bytes(key, (st_datum){p->current->records.data + p->subject_at, p->subject_length}))
        return SLUICE_OK;
    PF_TRY(put_key(p, RDF_SUBJECT, key, err));
    if (resource.length <= IRI_KEY_MAX || rdf_is_blank(key))
        return SLUICE_OK;
    PF_TRY(use_term(p, RDF_PROPERTY, (wk_name){RDF_FULL_IRI, strlen(RDF_FULL_IRI)}, "", (wk_name){0}, &term, err));
    return put_value(p, term, RDF_STRING, datum_of(resource), err);
}

static sluice_status put_literal(parser *p, const wk_triple *triple, sluice_error *err)
{
    rdf_value value;
    uint64_t room, term;
    const rdf_reading reading = rdf_read_literal(triple->object, triple->datatype, &room, &value);

    if (reading == RDF_MALFORMED)
        add_finding(&p->summary.malformed, 1, p->summary.lines);
    PF_TRY(reading == RDF_UNKNOWN ? use_term(p, RDF_PROPERTY, triple->predicate, "\t^^", triple->datatype, &term, err)
                                  : use_term(p, RDF_PROPERTY, triple->predicate, "\t@", triple->language, &term, err));
    return put_value(p, term, value.kind, value.datum, err);
}

static inline bool states_class(const wk_triple *triple)
{
    return !triple->is_literal && triple->object.text[0] != '_' && triple->object.length <= TERM_IRI_MAX &&
           rdf_same_bytes(datum_of(triple->predicate), (st_datum){RDF_TYPE, strlen(RDF_TYPE)});
}

static void add_graphs(rdf_graphs *graphs, rdf_graphs more)
{
    if (graphs->hash == 0)
        graphs->hash = more.hash;
    graphs->are_several |= more.are_several || (more.hash != 0 && more.hash != graphs->hash);
}

static void note_graph(range_summary *summary, wk_name name)
{
    rdf_graphs own = {.hash = 2}; /* the default graph; the hash of a name is odd */

    if (name.length > 0) {
        own.hash = pf_xxh64_of(name.text, name.length) | 1;
        add_finding(&summary->named_graphs, 1, summary->lines);
    }
    add_graphs(&summary->graphs, own);
}

static sluice_status put_triple(parser *p, const wk_triple *triple, sluice_error *err)
{
    uint64_t term;

    note_graph(&p->summary, triple->graph);
    PF_TRY(put_subject(p, triple->subject, err));
    if (triple->is_literal)
        return put_literal(p, triple, err);
    if (states_class(triple)) {
        PF_TRY(use_term(p, RDF_LABEL, triple->object, "", (wk_name){0}, &term, err));
        return put_value(p, term, RDF_CLASS, (st_datum){"", 0}, err);
    }
    const st_datum object = key_of(p, triple->object, p->keys[1]);
    PF_TRY(use_term(p, RDF_RELATIONSHIP, triple->predicate, "", (wk_name){0}, &term, err));
    PF_TRY(put_value(p, term, RDF_RESOURCE, object, err));
    return triple->object.length > IRI_KEY_MAX ? put_subject(p, triple->object, err)
                                               : put_key(p, RDF_MENTION, object, err);
}

/* A skipping load gets it as a record, and rejects that like any bad row. */
static sluice_status put_bad_line(parser *p, const wk_triple *triple, st_datum line, sluice_error *err)
{
    const char *hint = triple->hint ? triple->hint : "";
    char shown[WK_SHOWN_ROOM], problem[WK_FAULT_TEXT];
    const size_t rest = line.length - triple->problem_at;

    (void)snprintf(problem, sizeof problem, "%s, at %s", triple->problem,
                   rest ? wk_shown((const char *)line.bytes + triple->problem_at, rest, shown) : "the end of the line");
    if (!p->import->job->options.skip_bad_rows) {
        wk_fault_set(&p->fault, SLUICE_INPUT_SYNTAX, "%s", problem);
        (void)snprintf(p->fault.hint, sizeof p->fault.hint, "%s", hint);
        p->fault.line = p->summary.lines;
        return SLUICE_OK;
    }
    PF_TRY(rdf_reserve(&p->bad_lines, strlen(problem) + line.length, err));
    uint8_t *at = st_varint_put(p->bad_lines.data + p->bad_lines.length, p->summary.lines);
    at = rdf_put_bytes(rdf_put_bytes(at, (st_datum){problem, strlen(problem)}), line);
    p->bad_lines.length = (size_t)(at - p->bad_lines.data);
    p->bad_block.records++;
    return p->bad_lines.length < BLOCK_BYTES
               ? SLUICE_OK
               : rdf_flush_block(p->import, &p->bad_lines, &p->bad_block, &p->blocks, err);
}

/* ---- lines ---- */

static inline bool is_line_end(uint8_t byte)
{
    return byte == '\n' || byte == '\r';
}

/* Those of the window that start before `limit`. */
static sluice_status parse_lines(parser *p, size_t limit, bool quads, sluice_error *err)
{
    char *line = (char *)p->window.data;
    file_count *file = &p->files.items[p->files.count - 1];

    for (const char *stop = line + limit; line < stop && !p->fault.present;) {
        wk_triple triple;
        char *end = wk_triple_parse(line, quads, &triple);
        p->summary.lines++;
        if (triple.subject.text && (triple.predicate.length > TERM_IRI_MAX || triple.datatype.length > TERM_IRI_MAX ||
                                    triple.language.length > TERM_IRI_MAX))
            triple = (wk_triple){.problem = "a predicate, datatype or language has more than 4096 bytes"};
        if (triple.problem) {
            PF_TRY(put_bad_line(p, &triple, (st_datum){line, (size_t)(end - line)}, err));
        } else if (triple.subject.text) {
            PF_TRY(put_triple(p, &triple, err));
            file->triples++;
        }
        line = end + 1 + (end[0] == '\r' && end[1] == '\n');
    }
    return SLUICE_OK;
}

/* Appends the bytes of the source that follow the window, which starts at `offset`. */
static sluice_status extend_window(parser *p, const wk_source *source, uint64_t offset, sluice_error *err)
{
    pf_buffer *window = &p->window;
    const uint64_t left = source->size - offset - window->length;
    const size_t piece = p->import->job->spec.piece < WINDOW_BYTES ? p->import->job->spec.piece : WINDOW_BYTES;
    const size_t length = left < piece ? (size_t)left : piece;

    PF_TRY(pf_buffer_reserve(window, length + 1 + WK_TRIPLE_SLACK, err));
    PF_TRY(wk_source_read(source, offset + window->length, window->data + window->length, length, err));
    window->length += length;
    memset(window->data + window->length, 0, 1 + WK_TRIPLE_SLACK);
    return SLUICE_OK;
}

/* Moves *offset to the start of the first line from there on, or to `end`. */
static sluice_status find_first_line(parser *p, const wk_source *source, uint64_t *offset, uint64_t end,
                                     sluice_error *err)
{
    for (uint8_t before = 0; *offset > 0 && *offset < end; *offset += p->window.length) {
        p->window.length = 0;
        PF_TRY(wk_source_read(source, *offset - 1, &before, 1, err));
        PF_TRY(extend_window(p, source, *offset, err));
        for (size_t i = 0; i < p->window.length; before = p->window.data[i++])
            if (before == '\n' || (before == '\r' && p->window.data[i] != '\n')) {
                *offset += i;
                return SLUICE_OK;
            }
    }
    return SLUICE_OK;
}

/* The bytes of the window's complete lines, given that none ends before `known`. A final CR may be followed by LF. */
static size_t measure_lines(const pf_buffer *window, size_t known)
{
    size_t length = window->length - (window->data[window->length - 1] == '\r');

    while (length > known && !is_line_end(window->data[length - 1]))
        length--;
    return length > known ? length : 0;
}

static sluice_status parse_file(parser *p, const imp_table *table, uint64_t offset, uint64_t end, sluice_error *err)
{
    const wk_source *source = &table->input.source;
    const bool quads = strcmp(table->dialect.format, "nquads") == 0;
    pf_buffer *window = &p->window;

    p->file = table->number;
    PF_TRY(PF_ARRAY_PUSH(&p->files, err, (file_count){p->file, 0, offset ? UINT64_MAX : p->summary.lines}));
    PF_TRY(find_first_line(p, source, &offset, end, err));
    for (window->length = 0; offset < end && !p->fault.present;) {
        const size_t known = window->length ? window->length - 1 : 0;
        if (window->length > WK_VALUE_MAX) {
            wk_fault_set(&p->fault, SLUICE_RESOURCE_LIMIT, "the line is longer than 1 GiB");
            p->fault.line = p->summary.lines + 1;
            break;
        }
        PF_TRY(extend_window(p, source, offset, err));
        const bool is_last = offset + window->length == source->size;
        if (is_last && window->data[window->length - 1] != '\n')
            window->data[window->length++] = '\n';
        const size_t length = is_last ? window->length : measure_lines(window, known);
        if (length == 0)
            continue;
        PF_TRY(parse_lines(p, length < end - offset ? length : (size_t)(end - offset), quads, err));
        memmove(window->data, window->data + length, window->length -= length);
        offset += length;
    }
    return SLUICE_OK;
}

/* ---- a task ---- */

static sluice_status begin_task(parser *p, const rdf_import *import, sluice_error *err)
{
    p->import = import;
    if (!p->partitions)
        PF_TRY(PF_NEW(p->partitions, import->partitions, err));
    for (partition *each = p->partitions; each < p->partitions + import->partitions; each++) {
        if (each->records.capacity > 2 * import->range_bytes / import->partitions) /* that of a frequent subject */
            pf_buffer_free(&each->records);
        each->records.length = each->keys = each->values = 0;
    }
    p->summary = (range_summary){0};
    p->files.count = p->terms.count = p->term_texts.length = p->bad_lines.length = p->blocks.length = 0;
    pf_number_map_clear(&p->term_positions);
    p->bad_block = (rdf_block){.has_bad_lines = true};
    p->fault = (wk_fault){0};
    p->current = NULL;
    memset(p->recent, 0, sizeof p->recent);
    return SLUICE_OK;
}

/* Small pieces are written together. */
static sluice_status write_pieces(parser *p, rdf_piece *pieces, sluice_error *err)
{
    for (uint32_t first = 0, end; first < p->import->partitions; first = end) {
        const pf_buffer *bytes = &p->partitions[first].records;
        rdf_extent extent;
        end = first + 1;
        if (bytes->length < BLOCK_BYTES) {
            for (p->run.length = 0, end = first;
                 end < p->import->partitions && p->run.length + p->partitions[end].records.length < BLOCK_BYTES; end++)
                PF_TRY(
                    pf_buffer_append(&p->run, p->partitions[end].records.data, p->partitions[end].records.length, err));
            bytes = &p->run;
        }
        PF_TRY(rdf_append(p->import, RDF_RUNS, bytes->data, bytes->length, &extent, err));
        for (uint32_t i = first; i < end; extent.offset += pieces[i++].extent.length)
            pieces[i] = (rdf_piece){
                {extent.offset, p->partitions[i].records.length}, p->partitions[i].keys, p->partitions[i].values};
    }
    return SLUICE_OK;
}

static sluice_status write_run(parser *p, sluice_error *err)
{
    rdf_extent table = {0};
    rdf_piece *pieces;

    PF_TRY(PF_NEW(pieces, p->import->partitions, err));
    sluice_status status = write_pieces(p, pieces, err);
    if (status == SLUICE_OK)
        status = rdf_append(p->import, RDF_RUNS, pieces, p->import->partitions * sizeof *pieces, &table, err);
    free(pieces);
    p->summary.table = table.offset;
    return status;
}

static int by_end(const void *offset, const void *file)
{
    return *(const uint64_t *)offset < ((const rdf_file *)file)[1].start ? -1 : 1;
}

static sluice_status parse_range(const rdf_import *import, void *state, uint32_t task, pf_buffer *result,
                                 uint64_t *ret_triples, sluice_error *err)
{
    const imp_job *job = import->job;
    const uint64_t start = task * import->range_bytes, end = start + import->range_bytes;
    const bool is_needed = task <= __atomic_load_n(&import->shared->failed_range, __ATOMIC_RELAXED);
    parser *p = state;

    PF_TRY(begin_task(p, import, err));
    for (size_t i = pf_items_lower_bound(import->files, job->table_count, sizeof *import->files, &start, by_end);
         is_needed && i < job->table_count && import->files[i].start < end && !p->fault.present; i++) {
        const uint64_t first = import->files[i].start, last = import->files[i + 1].start;
        PF_TRY(
            parse_file(p, &job->tables[i], start > first ? start - first : 0, (end < last ? end : last) - first, err));
        *ret_triples += p->files.items[p->files.count - 1].triples;
    }
    if (p->fault.present)
        __atomic_store_n(&import->shared->failed_range, task, __ATOMIC_RELAXED);
    PF_TRY(rdf_flush_block(import, &p->bad_lines, &p->bad_block, &p->blocks, err));
    PF_TRY(write_run(p, err));
    PF_TRY(co_put(result, &p->summary, sizeof p->summary, err));
    PF_TRY(co_put(result, p->files.items, p->files.count * sizeof *p->files.items, err));
    PF_TRY(co_put(result, p->terms.items, p->terms.count * sizeof *p->terms.items, err));
    PF_TRY(co_put(result, p->term_texts.data, p->term_texts.length, err));
    PF_TRY(co_put(result, p->blocks.data, p->blocks.length, err));
    return co_put(result, &p->fault, p->fault.present ? sizeof p->fault : 0, err);
}

static void release_parser(const rdf_import *import, void *state)
{
    parser *p = state;
    pf_buffer *buffers[] = {&p->window, &p->run, &p->term_texts, &p->bad_lines, &p->blocks};

    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++)
        pf_buffer_free(buffers[i]);
    for (uint32_t i = 0; p->partitions && i < import->partitions; i++)
        pf_buffer_free(&p->partitions[i].records);
    free(p->partitions);
    free(p->files.items);
    free(p->terms.items);
    pf_number_map_free(&p->term_positions);
}

/* ---- the caller ---- */

static sluice_status report_fault(const rdf_import *import, co_result bytes, uint64_t base, sluice_error *err)
{
    wk_fault fault;
    uint64_t line;

    memcpy(&fault, bytes.data, sizeof fault);
    const imp_table *table = rdf_locate(import, base + fault.line, &line);
    const bool may_skip = fault.code == SLUICE_INPUT_SYNTAX && import->job->options.mode != CO_LOAD_SYNC;
    return imp_fail(table, line, fault.code,
                    imp_format(import->job, "%s%s%s", may_skip ? "--on-error skip skips such lines" : "",
                               may_skip && fault.hint[0] ? "; " : "", fault.hint),
                    err, "%s", fault.text);
}

static sluice_status collect_range(rdf_import *import, uint32_t task, co_result *result, sluice_error *err)
{
    const uint64_t base = import->runs[task].base;
    range_summary summary;

    co_take_copy(result, &summary, sizeof summary);
    const co_result files = co_take(result), terms = co_take(result), texts = co_take(result);
    const co_result blocks = co_take(result), fault = co_take(result);
    import->runs[task].table = summary.table;
    import->runs[task + 1].base = base + summary.lines;
    add_finding(&import->malformed, summary.malformed.count, base + summary.malformed.first);
    add_finding(&import->named_graphs, summary.named_graphs.count, base + summary.named_graphs.first);
    add_graphs(&import->graphs, summary.graphs);
    for (size_t at = 0; at < files.length; at += sizeof(file_count)) {
        file_count count;
        memcpy(&count, files.data + at, sizeof count);
        import->files[count.file].triples += count.triples;
        if (count.first_line == UINT64_MAX)
            continue;
        /* Empty files before it may be in no range. */
        for (uint64_t i = count.file + 1; i > 0 && import->files[i - 1].base == UINT64_MAX; i--)
            import->files[i - 1].base = base + count.first_line;
    }
    if (fault.length > 0)
        return report_fault(import, fault, base, err);
    for (size_t at = 0; at < terms.length; at += sizeof(used_term)) {
        used_term used;
        memcpy(&used, terms.data + at, sizeof used);
        PF_TRY(rdf_add_term(
            import,
            (rdf_term){.text = (const char *)texts.data + used.text, .hash = used.hash, .triples = used.triples}, err));
    }
    return rdf_collect_blocks(import, blocks, base, err);
}

/* A partition gets less than a range, since it should fit the processor's cache. */
static sluice_status divide_inputs(rdf_import *import, sluice_error *err)
{
    const imp_job *job = import->job;

    PF_TRY(PF_ARENA_NEW(&import->arena, import->files, (size_t)job->table_count + 1, err));
    for (uint32_t i = 0; i <= job->table_count; i++) {
        import->files[i] = (rdf_file){.start = import->bytes, .base = UINT64_MAX};
        import->bytes += i < job->table_count ? job->tables[i].input.source.size : 0;
    }
    import->range_bytes = (wk_chunk_size(import->bytes) + 1) / 2;
    const uint64_t ranges = import->bytes / import->range_bytes + 1;
    if (ranges > UINT32_MAX / 2)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the inputs are too large for one import");
    import->range_count = (uint32_t)ranges;
    import->partitions = 2 * ranges < PARTITIONS_MAX ? 2 * (uint32_t)ranges - 1 : PARTITIONS_MAX;
    return PF_ARENA_NEW(&import->arena, import->runs, (size_t)ranges + 1, err);
}

sluice_status rdf_parse(rdf_import *import, sluice_error *err)
{
    static const rdf_step step = {sizeof(parser), parse_range, release_parser, collect_range};
    const load_spec *spec = &import->job->spec;

    PF_TRY(divide_inputs(import, err));
    PF_TRY(rdf_temporaries_open(import, err));
    PF_TRY(rdf_step_run(import, &step, import->range_count, err));
    for (const load_input *input = spec->inputs; input < spec->inputs + spec->input_count; input++)
        if (input->file)
            PF_TRY(pf_input_check(input->file, &input->identity, err));
    return SLUICE_OK;
}
