/*
 * The names of terms, and the types of edges (triples.h).
 *
 * A term is named after the end of its IRI. If several IRIs of one role end alike, none is preferred: each new one gets a prefix
 * for its namespace. If a predicate has several languages or datatypes, they become suffixes. Only the set of terms decides, so
 * the order and the number of triples do not matter.
 */
#include "ops/input/rdf/triples.h"
#include "store/format/utf8.h"
#include "store/schema/placement.h"
#include <stdio.h>

#define WORD_BYTES    72u  /* three words and a digest make a valid name */
#define OWN_TYPES_MAX 256u /* each type costs files in every load, so rarer predicates share one */

typedef struct word {
    char text[WORD_BYTES + 1];
} word;

static const struct {
    const char *prefix, *space; /* without its scheme */
} usual_prefixes[] = {{"rdf", "www.w3.org/1999/02/22-rdf-syntax-ns#"},
                      {"rdfs", "www.w3.org/2000/01/rdf-schema#"},
                      {"xsd", "www.w3.org/2001/XMLSchema#"},
                      {"skos", "www.w3.org/2004/02/skos/core#"},
                      {"dc", "purl.org/dc/elements/1.1/"},
                      {"dcterms", "purl.org/dc/terms/"},
                      {"dbo", "dbpedia.org/ontology/"},
                      {"dbp", "dbpedia.org/property/"},
                      {"wd", "www.wikidata.org/entity/"},
                      {"wdt", "www.wikidata.org/prop/direct/"}};

/* ---- words ---- */

wk_name rdf_iri_of(const rdf_term *term)
{
    return (wk_name){term->text + 1, strcspn(term->text + 1, "\t")};
}

const char *rdf_qualifier_of(const rdf_term *term)
{
    const char *tab = strchr(term->text, '\t');
    return tab ? tab + 1 : "";
}

/* A valid name without spaces. */
static word make_word(wk_name text)
{
    word result;
    size_t length = 0;

    for (size_t at = 0, size; at < text.length; at += size) {
        uint32_t code;
        size = st_utf8_get(text.text + at, text.length - at, &code);
        const bool is_valid = code > 0xA0 || (code > ' ' && code < 0x7F && !strchr("/\\=:`", (int)code));
        if (length + size > WORD_BYTES)
            break;
        if (length == 0 && (!is_valid || code == '_' || code == '.'))
            continue;
        memcpy(result.text + length, is_valid ? text.text + at : "_", is_valid ? size : 1);
        length += is_valid ? size : 1;
    }
    result.text[length] = '\0';
    return length ? result : (word){"term"};
}

static bool is_separator(char c)
{
    return c == '/' || c == '#' || c == ':';
}

/* Takes the last part off an IRI, which then ends with a separator or is empty. */
static wk_name take_last_part(wk_name *iri)
{
    while (iri->length > 0 && is_separator(iri->text[iri->length - 1]))
        iri->length--;
    const size_t end = iri->length;
    while (iri->length > 0 && !is_separator(iri->text[iri->length - 1]))
        iri->length--;
    return (wk_name){iri->text + iri->length, end - iri->length};
}

static word local_name_of(wk_name iri)
{
    return make_word(take_last_part(&iri));
}

/* The usual one, or else the last telling word of the namespace, as "foaf" in http://xmlns.com/foaf/0.1/. */
static word prefix_of(wk_name iri)
{
    (void)take_last_part(&iri);
    for (size_t i = 0; i < sizeof usual_prefixes / sizeof *usual_prefixes; i++) {
        const size_t length = strlen(usual_prefixes[i].space);
        if (iri.length > length && memcmp(iri.text + iri.length - length, usual_prefixes[i].space, length) == 0)
            return make_word((wk_name){usual_prefixes[i].prefix, strlen(usual_prefixes[i].prefix)});
    }
    while (iri.length > 0) {
        wk_name part = take_last_part(&iri);
        if (part.length > 4 && memcmp(part.text, "www.", 4) == 0)
            part = (wk_name){part.text + 4, part.length - 4};
        const char *dot = memchr(part.text, '.', part.length);
        part.length = dot ? (size_t)(dot - part.text) : part.length;
        if (part.length > 0 && (part.text[0] < '0' || part.text[0] > '9') &&
            !wk_is_one_of(part.text, part.length, "ns core terms ontology vocab vocabulary"))
            return make_word(part);
    }
    return (word){"ns"};
}

/* A language, as in "en_us", or the name of a datatype. */
static word suffix_of(const char *qualifier)
{
    if (qualifier[0] != '@')
        return local_name_of((wk_name){qualifier + 2, strlen(qualifier + 2)});
    word result = make_word((wk_name){qualifier + 1, strlen(qualifier + 1)});
    for (char *dash = result.text; (dash = strchr(dash, '-'));)
        *dash = '_';
    return result;
}

bool rdf_has_plain_name(const rdf_term *term)
{
    const word local = local_name_of(rdf_iri_of(term));
    return strcmp(term->name, local.text) == 0;
}

/* ---- names ---- */

typedef struct namer {
    rdf_import *import;
    pf_number_map taken;     /* names */
    pf_number_map local;     /* local names: the first term that has each */
    pf_number_map contested; /* those of several IRIs */
} namer;

static uint64_t hash_name(const rdf_term *term, const char *name)
{
    return pf_xxh64_of(name, strlen(name)) + (uint8_t)term->text[0];
}

static bool have_same_iri(const rdf_term *a, const rdf_term *b)
{
    const wk_name x = rdf_iri_of(a), y = rdf_iri_of(b);
    return a->text[0] == b->text[0] && rdf_same_bytes((st_datum){x.text, x.length}, (st_datum){y.text, y.length});
}

static bool joins_resources(const st_schema *schema, const st_type_def *type)
{
    return type->edge && type->from == type->to && strcmp(schema->types[type->from].name, RDF_NODE_TYPE) == 0 &&
           type->identity == ST_EDGE_KEYED && !st_has_generated_key(type);
}

/* A type of the graph is used if it can hold these edges as a set. */
static bool is_reserved(const rdf_import *import, const rdf_term *term, const char *name)
{
    const st_schema *base = import->job->base;

    if (term->text[0] == RDF_PROPERTY)
        return strcmp(name, RDF_KEY) == 0;
    if (strcmp(name, RDF_NODE_TYPE) == 0 || strcmp(name, RDF_SHARED_TYPE) == 0)
        return true;
    const st_type_def *type = base && term->text[0] == RDF_RELATIONSHIP ? st_schema_find(base, name) : NULL;
    return type && (type->shared || !joins_resources(base, type) || type->key_count > 0);
}

static bool is_free(const namer *n, const rdf_term *term, const char *name)
{
    return pf_number_map_find(&n->taken, hash_name(term, name)) == PF_NO_POSITION &&
           !is_reserved(n->import, term, name);
}

static sluice_status note_term(namer *n, rdf_term *term, sluice_error *err)
{
    const rdf_term *terms = n->import->terms.items;
    const word local = local_name_of(rdf_iri_of(term));
    const uint64_t hash = hash_name(term, local.text);
    const size_t first = pf_number_map_find(&n->local, hash);

    term->was_displaced = term->is_known && is_reserved(n->import, term, term->name);
    if (term->was_displaced) {
        term->is_known = false;
        term->name = NULL;
    }
    if (term->name)
        PF_TRY(pf_number_map_add(&n->taken, hash_name(term, term->name), 0, err));
    if (first == PF_NO_POSITION)
        return pf_number_map_add(&n->local, hash, (size_t)(term - terms), err);
    return have_same_iri(term, &terms[first]) ? SLUICE_OK : pf_number_map_add(&n->contested, hash, 0, err);
}

/* The terms of one IRI are adjacent. */
static bool needs_suffix(const rdf_import *import, const rdf_term *term)
{
    const rdf_term *terms = import->terms.items;

    return rdf_qualifier_of(term)[0] && ((term > terms && have_same_iri(term, term - 1)) ||
                                         (term + 1 < terms + import->terms.count && have_same_iri(term, term + 1)));
}

static sluice_status name_term(namer *n, rdf_term *term, sluice_error *err)
{
    const word local = local_name_of(rdf_iri_of(term)), prefix = prefix_of(rdf_iri_of(term));
    const word suffix = needs_suffix(n->import, term) ? suffix_of(rdf_qualifier_of(term)) : (word){""};
    char full[4 * sizeof(word)];

    const int length =
        snprintf(full, sizeof full, "%s_%s%s%s", prefix.text, local.text, suffix.text[0] ? "_" : "", suffix.text);
    const char *name = full + strlen(prefix.text) + 1;
    if (pf_number_map_find(&n->contested, hash_name(term, local.text)) != PF_NO_POSITION || !is_free(n, term, name))
        name = full;
    for (uint64_t digest = term->hash; !is_free(n, term, name); digest++)
        (void)snprintf(full + length, sizeof full - (size_t)length, "_%06x", (unsigned)(digest & 0xFFFFFF));
    if (!(term->name = pf_arena_copy(&n->import->arena, name, strlen(name))))
        return pf_fail_memory(err);
    return pf_number_map_add(&n->taken, hash_name(term, name), 0, err);
}

/* A predicate that is called "name_en" comes before the English of "name". */
static sluice_status name_terms(namer *n, sluice_error *err)
{
    rdf_import *import = n->import;

    for (size_t i = 0; i < import->terms.count; i++)
        PF_TRY(note_term(n, &import->terms.items[i], err));
    for (int with_suffix = 0; with_suffix < 2; with_suffix++)
        for (size_t i = 0; i < import->terms.count; i++)
            if (!import->terms.items[i].name && needs_suffix(import, &import->terms.items[i]) == with_suffix)
                PF_TRY(name_term(n, &import->terms.items[i], err));
    return SLUICE_OK;
}

/* ---- streams ---- */

typedef struct placement {
    rdf_import *import;
    const st_type_def *stored; /* the shared type; NULL: the graph has none */
    uint32_t shared;           /* its stream; 0: none yet */
    uint32_t own;              /* the types of one predicate, with those of the graph */
} placement;

static sluice_status give_stream(placement *p, rdf_term *term, bool is_shared, sluice_error *err)
{
    rdf_import *import = p->import;

    term->stream = is_shared && p->shared ? p->shared : (uint32_t)import->streams.count;
    if (term->stream < import->streams.count)
        return SLUICE_OK;
    p->shared = is_shared ? term->stream : p->shared;
    return PF_ARRAY_PUSH(
        &import->streams, err,
        (rdf_stream){.import = import, .type = is_shared ? RDF_SHARED_TYPE : term->name, .is_shared = is_shared});
}

/* A sync or overwrite also covers the predicates that the inputs no longer have. */
static sluice_status place_term(placement *p, rdf_term *term, sluice_error *err)
{
    const imp_job *job = p->import->job;
    const st_schema *base = job->base;
    const bool may_share = !p->stored || (p->stored->shared && joins_resources(base, p->stored));
    const bool has_type = base && st_schema_find(base, term->name);

    if (term->triples == 0 && job->options.mode != CO_LOAD_SYNC && job->options.mode != CO_LOAD_OVERWRITE)
        return SLUICE_OK;
    if (has_type || (p->stored && may_share && st_labels_has(&base->shared_labels, term->name)))
        return give_stream(p, term, !has_type, err);
    if (term->triples == 0)
        return SLUICE_OK;
    const bool is_shared = may_share && (p->own >= OWN_TYPES_MAX || imp_option(job, "shared-types")->given ||
                                         (base && st_schema_has_shared_nodes(base)));
    p->own += !is_shared;
    return give_stream(p, term, is_shared, err);
}

static int by_frequency(const void *a, const void *b)
{
    const rdf_term *left = *(rdf_term *const *)a, *right = *(rdf_term *const *)b;

    if (left->triples != right->triples)
        return left->triples > right->triples ? -1 : 1;
    return (left > right) - (left < right);
}

sluice_status rdf_rank_terms(rdf_import *import, rdf_role role, rdf_term ***ret_terms, sluice_error *err)
{
    size_t count = 0;

    PF_TRY(PF_ARENA_NEW(&import->arena, *ret_terms, import->terms.count + 1, err));
    for (size_t i = 0; i < import->terms.count; i++)
        if (import->terms.items[i].text[0] == (char)role)
            (*ret_terms)[count++] = &import->terms.items[i];
    pf_items_sort(*ret_terms, count, sizeof(rdf_term *), by_frequency);
    return SLUICE_OK;
}

static sluice_status place_relationships(rdf_import *import, sluice_error *err)
{
    const st_schema *base = import->job->base;
    placement p = {.import = import, .stored = base ? st_schema_find(base, RDF_SHARED_TYPE) : NULL};
    rdf_term **ranked;

    for (uint32_t i = 0; base && i < base->type_count; i++)
        p.own += joins_resources(base, &base->types[i]);
    PF_TRY(rdf_rank_terms(import, RDF_RELATIONSHIP, &ranked, err));
    for (; *ranked; ranked++)
        PF_TRY(place_term(&p, *ranked, err));
    return SLUICE_OK;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(((const rdf_term *)a)->text, ((const rdf_term *)b)->text);
}

sluice_status rdf_name_terms(rdf_import *import, sluice_error *err)
{
    namer n = {.import = import};

    PF_ARRAY_SORT(&import->terms, by_text);
    pf_number_map_clear(&import->by_hash);
    for (size_t i = 0; i < import->terms.count; i++)
        PF_TRY(pf_number_map_add(&import->by_hash, import->terms.items[i].hash, i, err));
    const sluice_status status = name_terms(&n, err);
    pf_number_map_free(&n.taken);
    pf_number_map_free(&n.local);
    pf_number_map_free(&n.contested);
    PF_TRY(status);
    return place_relationships(import, err);
}
