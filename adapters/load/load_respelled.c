/* See load_respelled.h. */
#include "adapters/load/load_respelled.h"
#include "adapters/load/sync/load_sync.h"
#include "store/fragment/unpacked.h"
#include "store/labels/rule_values.h"
#include "store/read/row_cursor.h"
#include "store/schema/labels.h"
#include "store/value/value.h"
#include "worker/ingest/padding.h"
#include "worker/load/spelling.h"
#include <stdio.h>

#define NEW_KEYS_MAX    65536u
#define STORED_KEYS_MIN 16384u /* that are compared, however small the input is */
#define STORED_KEYS_MAX 131072u
#define DELETED_MAX     (1u << 20) /* keys that a sync compares */
#define STORED_PER_ROW  4u         /* of the input */
#define SAMPLE_RUN      4096u      /* keys of one fragment, since opening it costs as much */
#define KEY_BYTES_MAX   1024u      /* longer keys are not compared */
#define TEXT_BYTES_MAX  (4u << 20) /* of the new keys, and as many of the stored ones in pairs */
#define PROBED_PLAIN    32u        /* new keys whose usual spellings are looked up, */
#define PROBED_ODD      256u       /* and further ones that are padded, quoted or not ASCII */
#define CHANCE_FACTOR   4u         /* times as many pairs as chance would make are no chance */
#define ALL_KEYS        UINT64_MAX

typedef struct kept_text { /* in comparison.texts */
    size_t start, length;
} kept_text;

typedef struct key_pair {
    kept_text added, stored;
    bool differs_in_case;
    bool is_in_input; /* the stored key, so it is no pair after all */
} key_pair;

typedef struct key_holder { /* a node type, and its columns that hold the keys */
    const st_type_def *type;
    wk_run_plan key;
    st_table_reader *reader;
    const st_row_set *vanished; /* all stored rows that the input lacks; NULL: they are not known */
} key_holder;

typedef struct comparison { /* of the keys of one node type, or the values of one unique constraint */
    load_job *job;
    const char *name;
    PF_ARRAY(key_holder) holders;
    const key_holder *holder; /* whose keys are being read */
    PF_ARRAY(kept_text) added;
    pf_number_map added_by_form;
    PF_ARRAY(key_pair) pairs;
    pf_number_map pairs_by_stored; /* the hash of its text */
    pf_number_map stored_forms;    /* of a sample, */
    uint64_t stored_sampled;       /* which has so many keys */
    pf_buffer texts, text, usual;
    wk_speller speller;
} comparison;

/* `key` has a zero between its members, and lasts for the call. */
typedef sluice_status key_fn(comparison *c, wk_name key, sluice_error *err);

static const key_holder *end_of_holders(const comparison *c)
{
    return c->holders.items + c->holders.count;
}

/* ---- reading keys ---- */

typedef struct key_cursor {
    wk_side *side;
    const wk_run_plan *plan;
    wk_key key;
    uint64_t first, end; /* the places of its batch */
} key_cursor;

static sluice_status move_cursor(key_cursor *cursor, uint64_t place, sluice_error *err)
{
    wk_key *key = &cursor->key;

    if (place >= cursor->first && place < cursor->end) {
        key->row = place - cursor->first;
        return SLUICE_OK;
    }
    PF_TRY(wk_side_key(cursor->side, cursor->plan, (uint32_t)(place >> 32), (uint32_t)place, key, err));
    uint64_t rows = key->columns[0]->length;
    for (uint32_t i = 1; i < key->count; i++) /* a column that the fragment lacks is longer than the batch */
        if (key->columns[i]->length < rows)
            rows = key->columns[i]->length;
    cursor->first = place - key->row;
    cursor->end = cursor->first + rows;
    return SLUICE_OK;
}

static sluice_status visit_key(comparison *c, key_cursor *cursor, uint64_t place, key_fn *each, sluice_error *err)
{
    const wk_key *key = &cursor->key;

    if (wk_side_is_base(cursor->side) && place >= cursor->end && st_unpacked_is_over_budget())
        st_reader_drop_unpacked(c->holder->reader);
    PF_TRY(move_cursor(cursor, place, err));
    c->text.length = 0;
    for (uint32_t i = 0; i < key->count; i++) {
        const st_column *member = key->columns[i];
        if (st_column_is_null(member, key->row))
            return SLUICE_OK;
        if (member->type == ST_STRING) {
            const st_datum value = st_column_datum(member, key->row);
            if (value.length > KEY_BYTES_MAX)
                return SLUICE_OK;
            PF_TRY(pf_buffer_append(&c->text, value.bytes, value.length, err));
        } else {
            PF_TRY(st_value_text(member, key->row, &c->text, err));
        }
        PF_TRY(pf_buffer_append(&c->text, "", 1, err));
    }
    return each(c, (wk_name){(const char *)c->text.data, c->text.length - 1}, err);
}

typedef struct key_source {
    const st_type_def *type;
    const wk_run_plan *plan;
    const wk_catalogue *rows; /* without those that update; NULL: the base */
} key_source;

static sluice_status open_side(const comparison *c, const key_source *source, wk_side **ret_side, sluice_error *err)
{
    if (!source->rows)
        return wk_side_of_base(c->job->plan.base, source->type, ret_side, err);
    return wk_side_of_added(c->job->runner.spool.volume, source->type, source->rows, ret_side, err);
}

static uint64_t count_rows(const comparison *c, const key_source *source, const wk_side *side, uint32_t fragment)
{
    if (!source->rows)
        return st_table_reader_list(c->holder->reader)->fragments[fragment].fragment.rows;
    return source->rows->items[wk_side_item(side, fragment)].add.fragment.rows;
}

/* The staged rows that a later one supersedes or the checks skip are dead, but the input has their keys. */
static sluice_status visit_fragment(comparison *c, const key_source *source, wk_side *side, uint32_t fragment,
                                    uint64_t most, key_fn *each, sluice_error *err)
{
    const uint64_t rows = count_rows(c, source, side, fragment);
    const bool has_dead = most != ALL_KEYS && wk_side_may_have_dead(side, fragment);
    key_cursor cursor = {side, .plan = source->plan};
    sluice_status status = SLUICE_OK;

    if (source->rows) /* a side of its own frees the decompressed columns */
        PF_TRY(open_side(c, source, &cursor.side, err));
    for (uint64_t row = 0, visited = 0; row < rows && visited < most && status == SLUICE_OK; row++) {
        if (has_dead && wk_side_is_dead(side, fragment, row))
            continue;
        status = visit_key(c, &cursor, wk_row_code(fragment, row), each, err);
        visited++;
    }
    if (source->rows)
        wk_side_close(cursor.side);
    return status;
}

/* All keys, if there are at most `most`. Otherwise about so many, from fragments at even distances among the rows. */
static sluice_status visit_sample(comparison *c, const key_source *source, uint64_t most, key_fn *each,
                                  bool *ret_is_complete, sluice_error *err)
{
    wk_side *side = NULL;
    uint64_t total = 0;
    double credit = SAMPLE_RUN;
    sluice_status status = SLUICE_OK;

    PF_TRY(open_side(c, source, &side, err));
    for (uint32_t i = 0; i < wk_side_count(side); i++)
        total += count_rows(c, source, side, i);
    *ret_is_complete = total <= most;
    for (uint32_t i = 0; i < wk_side_count(side) && status == SLUICE_OK; i++) {
        if (*ret_is_complete) {
            status = visit_fragment(c, source, side, i, most, each, err);
            continue;
        }
        const double rows = (double)count_rows(c, source, side, i);
        credit += rows * (double)most / (double)total;
        if (credit < SAMPLE_RUN)
            continue;
        const double taken = credit < rows ? credit : rows;
        credit -= taken;
        status = visit_fragment(c, source, side, i, (uint64_t)taken, each, err);
    }
    wk_side_close(side);
    return status;
}

static sluice_status visit_stored(comparison *c, uint64_t most, key_fn *each, bool *ret_is_complete, sluice_error *err)
{
    return visit_sample(c, &(key_source){c->holder->type, .plan = &c->holder->key}, most, each, ret_is_complete, err);
}

static sluice_status visit_staged(comparison *c, const key_source *source, uint64_t most, key_fn *each,
                                  sluice_error *err)
{
    bool is_complete;

    return load_is_named(c->job, source->type) ? visit_sample(c, source, most, each, &is_complete, err) : SLUICE_OK;
}

static sluice_status visit_places(comparison *c, const st_row_set *places, key_fn *each, sluice_error *err)
{
    st_row_iterator rows = {.set = places};
    key_cursor cursor = {.plan = &c->holder->key};
    sluice_status status = SLUICE_OK;
    uint64_t place;

    PF_TRY(wk_side_of_base(c->job->plan.base, c->holder->type, &cursor.side, err));
    for (uint64_t i = 0; i < DELETED_MAX && status == SLUICE_OK && st_row_next(&rows, &place); i++)
        status = visit_key(c, &cursor, place, each, err);
    wk_side_close(cursor.side);
    return status;
}

/* ---- finding pairs ---- */

static sluice_status keep_text(comparison *c, wk_name text, kept_text *ret_kept, sluice_error *err)
{
    *ret_kept = (kept_text){c->texts.length, text.length};
    PF_TRY(pf_buffer_append(&c->texts, text.text, text.length, err));
    return pf_buffer_append(&c->texts, "", 1, err);
}

static wk_name text_of(const comparison *c, kept_text kept)
{
    return (wk_name){(const char *)c->texts.data + kept.start, kept.length};
}

static bool is_same_text(wk_name one, wk_name other)
{
    return one.length == other.length && (one.length == 0 || memcmp(one.text, other.text, one.length) == 0);
}

static sluice_status note_added(comparison *c, wk_name key, sluice_error *err)
{
    kept_text kept;
    uint64_t form;

    if (c->texts.length > TEXT_BYTES_MAX)
        return SLUICE_OK;
    PF_TRY(wk_hash_form(&c->speller, key, WK_FOLDED_FORM, &form, err));
    PF_TRY(pf_number_map_add(&c->added_by_form, form, c->added.count, err));
    PF_TRY(keep_text(c, key, &kept, err));
    return PF_ARRAY_PUSH(&c->added, err, kept);
}

static sluice_status match_stored(comparison *c, wk_name key, sluice_error *err)
{
    uint64_t form, normal[2];

    PF_TRY(wk_hash_form(&c->speller, key, WK_FOLDED_FORM, &form, err));
    const size_t at = pf_number_map_find(&c->added_by_form, form);
    if (at == PF_NO_POSITION || c->texts.length > 2 * (size_t)TEXT_BYTES_MAX)
        return SLUICE_OK;
    const uint64_t exact = pf_xxh64_of(key.text, key.length);
    key_pair pair = {.added = c->added.items[at]};
    if (pf_number_map_find(&c->pairs_by_stored, exact) != PF_NO_POSITION || is_same_text(key, text_of(c, pair.added)))
        return SLUICE_OK;
    PF_TRY(wk_hash_form(&c->speller, key, WK_NORMAL_FORM, &normal[0], err));
    PF_TRY(wk_hash_form(&c->speller, text_of(c, pair.added), WK_NORMAL_FORM, &normal[1], err));
    pair.differs_in_case = normal[0] != normal[1];
    PF_TRY(keep_text(c, key, &pair.stored, err));
    PF_TRY(pf_number_map_add(&c->pairs_by_stored, exact, c->pairs.count, err));
    return PF_ARRAY_PUSH(&c->pairs, err, pair);
}

static sluice_status note_match(void *found, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)fragment, (void)position, (void)err;
    *stop = *(bool *)found = true;
    return SLUICE_OK;
}

static sluice_status probe_spelling(comparison *c, wk_name key, sluice_error *err)
{
    const key_holder *holder = c->holder;
    st_column_builder *builder = NULL;
    st_column column;
    bool found = false;
    sluice_status status;

    PF_TRY(st_column_builder_new(&(st_column_spec){.type = ST_STRING}, &builder, err));
    PF_GOTO(status, done, st_value_parse(&(st_column_spec){.type = ST_STRING}, key.text, key.length, builder, err));
    st_builder_view(builder, &column);
    status = st_table_each_match(holder->reader, holder->key.use, holder->key.unique, (const st_column *[]){&column}, 1,
                                 0, note_match, &found, err);
done:
    st_column_builder_free(builder);
    return found && status == SLUICE_OK ? match_stored(c, key, err) : status;
}

static bool is_odd(wk_name key)
{
    for (size_t i = 0; i < key.length; i++)
        if ((uint8_t)key.text[i] >= 0x80)
            return true;
    return wk_bare_form(key).length < key.length;
}

/* A small input beside a large graph would hardly meet the sample. */
static sluice_status probe_usual_spellings(comparison *c, sluice_error *err)
{
    const size_t step = c->added.count / PROBED_PLAIN + 1;

    for (size_t i = 0, odd = 0; i < c->added.count; i++) {
        const kept_text added = c->added.items[i];
        if (i % step != 0 && (odd >= PROBED_ODD || !is_odd(text_of(c, added))))
            continue;
        odd += i % step != 0;
        uint64_t last = 0;
        for (wk_usual usual = WK_BARE; usual < WK_USUALS; usual++) {
            PF_TRY(wk_spell_as_usual(&c->speller, text_of(c, added), usual, &c->usual, err));
            const wk_name spelled = {(const char *)c->usual.data, c->usual.length};
            if (spelled.length == 0 || is_same_text(spelled, text_of(c, added)))
                continue;
            const uint64_t hash = pf_xxh64_of(spelled.text, spelled.length);
            if (hash != last)
                PF_TRY(probe_spelling(c, spelled, err));
            last = hash;
        }
    }
    return SLUICE_OK;
}

static sluice_status match_sample(comparison *c, sluice_error *err)
{
    const wk_catalogue *staged = &c->job->catalogue;
    uint64_t most = STORED_KEYS_MIN;
    bool is_complete;

    for (uint32_t i = 0; i < staged->count && most < STORED_KEYS_MAX; i++)
        if (staged->items[i].table == c->holder->type->table)
            most += STORED_PER_ROW * staged->items[i].add.fragment.rows;
    if (most > STORED_KEYS_MAX)
        most = STORED_KEYS_MAX;
    PF_TRY(visit_stored(c, most, match_stored, &is_complete, err));
    return is_complete || c->holder->key.count > 1 ? SLUICE_OK : probe_usual_spellings(c, err);
}

/* ---- ruling pairs out ---- */

static sluice_status note_in_input(comparison *c, wk_name key, sluice_error *err)
{
    const size_t at = pf_number_map_find(&c->pairs_by_stored, pf_xxh64_of(key.text, key.length));

    (void)err;
    if (at != PF_NO_POSITION)
        c->pairs.items[at].is_in_input = true;
    return SLUICE_OK;
}

/* An import lists only those endpoints as nodes that the graph lacks, so the edges count too. They name no unique values. */
static sluice_status search_input(comparison *c, const key_holder *holder, sluice_error *err)
{
    const st_schema *schema = c->job->payload.schema;
    const wk_catalogue *staged = &c->job->catalogue;

    PF_TRY(visit_staged(c, &(key_source){holder->type, &holder->key, staged}, ALL_KEYS, note_in_input, err));
    if (holder->key.use != ST_RUN_KEY)
        return SLUICE_OK;
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++)
        for (uint32_t end = 0; edge->edge && end < 2; end++) {
            const wk_run_plan endpoint = {.columns = {end}, .count = 1};
            if (&schema->types[end ? edge->to : edge->from] == holder->type)
                PF_TRY(visit_staged(c, &(key_source){edge, &endpoint, staged}, ALL_KEYS, note_in_input, err));
        }
    return SLUICE_OK;
}

static sluice_status note_stored_form(comparison *c, wk_name key, sluice_error *err)
{
    uint64_t form;

    PF_TRY(wk_hash_form(&c->speller, key, WK_FOLDED_FORM, &form, err));
    c->stored_sampled++;
    return pf_number_map_add(&c->stored_forms, form, 0, err);
}

static size_t count_pairs(const comparison *c, bool in_case)
{
    size_t count = 0;

    for (size_t i = 0; i < c->pairs.count; i++)
        count += c->pairs.items[i].differs_in_case == in_case && !c->pairs.items[i].is_in_input;
    return count;
}

/* A new key meets a stored one by chance about as often as a stored key meets another. */
static sluice_status is_case_chance(comparison *c, bool *ret_is_chance, sluice_error *err)
{
    const size_t pairs = count_pairs(c, true);
    bool is_complete;

    if (pairs > 0 && c->stored_sampled == 0)
        for (c->holder = c->holders.items; c->holder < end_of_holders(c); c->holder++)
            PF_TRY(visit_stored(c, NEW_KEYS_MAX, note_stored_form, &is_complete, err));
    const uint64_t repeated = c->stored_sampled - c->stored_forms.count;
    *ret_is_chance = pairs * c->stored_sampled <= CHANCE_FACTOR * c->added.count * repeated;
    return SLUICE_OK;
}

static sluice_status count_telling_pairs(comparison *c, size_t *ret_count, sluice_error *err)
{
    bool is_chance = false;

    PF_TRY(is_case_chance(c, &is_chance, err));
    *ret_count = count_pairs(c, false) + (is_chance ? 0 : count_pairs(c, true));
    return SLUICE_OK;
}

/* ---- the message ---- */

static sluice_status show_key(comparison *c, const key_pair *pair, kept_text kept, char ret_shown[WK_ESCAPED_ROOM],
                              sluice_error *err)
{
    char shown[WK_SHOWN_ROOM];

    c->text.length = 0;
    PF_TRY(pf_buffer_append(&c->text, text_of(c, kept).text, kept.length + 1, err));
    for (size_t i = 0; i < kept.length && c->holders.items[0].key.count > 1; i++)
        if (c->text.data[i] == '\0')
            c->text.data[i] = ',';
    if (pair->differs_in_case)
        (void)wk_shown(c->text.data, kept.length, ret_shown);
    else /* they may look alike */
        (void)wk_escape_shown(wk_shown(c->text.data, kept.length, shown), ret_shown);
    return SLUICE_OK;
}

static const char *choose_remedy(wk_name added, wk_name stored)
{
    if (is_same_text(wk_strip_padding(added), stored))
        return "in CSV, --trim removes the padding outside quotes";
    if (added.length == stored.length + 2 && added.text[0] == '\'' &&
        is_same_text((wk_name){added.text + 1, stored.length}, stored))
        return "in CSV, --quote \"'\" removes the quotes";
    return "if they are the same, restore the stored spelling in the input";
}

/* Shows the first pair, and one that differs in case only if there is no other. A line that does not fit is omitted. */
static sluice_status report(comparison *c, size_t count, sluice_error *err)
{
    char added[WK_ESCAPED_ROOM], stored[WK_ESCAPED_ROOM], others[64] = "";
    const bool in_case = count_pairs(c, false) == 0;
    const key_pair *pair = c->pairs.items;

    while (pair->is_in_input || pair->differs_in_case != in_case)
        pair++;
    PF_TRY(show_key(c, pair, pair->added, added, err));
    PF_TRY(show_key(c, pair, pair->stored, stored, err));
    if (count > 1)
        (void)snprintf(others, sizeof others, " (likewise at least %zu more)", count - 1);
    const size_t used = strlen(c->job->respelled), room = sizeof c->job->respelled - used;
    const int length =
        snprintf(c->job->respelled + used, room,
                 "%s: the new key %s differs only in spelling from the stored key %s, which the input lacks, but names "
                 "another node%s; %s\n",
                 c->name, added, stored, others, choose_remedy(text_of(c, pair->added), text_of(c, pair->stored)));
    if (length < 0 || (size_t)length >= room)
        c->job->respelled[used] = '\0';
    return SLUICE_OK;
}

/* ---- one comparison ---- */

static bool may_refuse(load_job *job)
{
    return load_given(job)->spec->options->review.approve != NULL;
}

static sluice_status open_holder(const load_job *job, key_holder *holder, uint64_t *lacking, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    uint64_t rows = 0;

    if (options->mode == CO_LOAD_SYNC && !options->where && job->scoped.count == 0 && load_is_named(job, holder->type))
        holder->vanished = load_sync_of(job, holder->type)->vanished;
    PF_TRY(st_snapshot_count(job->plan.base, holder->type, &rows, err));
    *lacking += holder->vanished ? st_row_set_count(holder->vanished) : rows;
    return st_table_reader_get(job->plan.base, holder->type->table, &holder->reader, err);
}

static sluice_status add_reads(const key_holder *holder, co_write *write, sluice_error *err)
{
    const st_type_def *type = holder->type;
    co_read read = {CO_READ_ROW, {.table = type->table, .property = type->properties[type->key[0]].id, .whole = true}};

    PF_TRY(co_read_set_add(&write->reads, &read, err));
    for (uint32_t i = 0; holder->key.use != ST_RUN_KEY && i < holder->key.count; i++) { /* an update can change these */
        read =
            (co_read){CO_READ_ROW,
                      {.table = type->table, .property = type->properties[holder->key.columns[i]].id, .whole = true}};
        PF_TRY(co_read_set_add(&write->reads, &read, err));
    }
    return SLUICE_OK;
}

static sluice_status compare_keys(comparison *c, co_write *write, sluice_error *err)
{
    load_job *job = c->job;
    uint64_t lacking = 0; /* stored rows that the input may lack */
    size_t count = 0;
    bool is_sampled = false;

    for (size_t i = 0; i < c->holders.count; i++) {
        PF_TRY(open_holder(job, &c->holders.items[i], &lacking, err));
        is_sampled |= !c->holders.items[i].vanished;
    }
    if (lacking == 0 && !(is_sampled && may_refuse(job))) /* otherwise, that there is none is a read too */
        return SLUICE_OK;
    for (c->holder = c->holders.items; c->holder < end_of_holders(c); c->holder++)
        PF_TRY(visit_staged(c, &(key_source){c->holder->type, &c->holder->key, job->plan.added}, NEW_KEYS_MAX,
                            note_added, err));
    if (c->added.count == 0)
        return SLUICE_OK;
    for (c->holder = c->holders.items; c->holder < end_of_holders(c); c->holder++) {
        const st_row_set *vanished = c->holder->vanished;
        if (!vanished && may_refuse(job)) /* a sync of the whole type has read every row */
            PF_TRY(add_reads(c->holder, write, err));
        PF_TRY(vanished ? visit_places(c, vanished, match_stored, err) : match_sample(c, err));
    }
    PF_TRY(count_telling_pairs(c, &count, err));
    if (count > 0 && is_sampled) {
        for (size_t i = 0; i < c->holders.count; i++)
            PF_TRY(search_input(c, &c->holders.items[i], err));
        PF_TRY(count_telling_pairs(c, &count, err));
    }
    return count > 0 ? report(c, count, err) : SLUICE_OK;
}

static void free_comparison(comparison *c)
{
    PF_ARRAY_FREE(&c->holders);
    PF_ARRAY_FREE(&c->added);
    PF_ARRAY_FREE(&c->pairs);
    pf_number_map_free(&c->added_by_form);
    pf_number_map_free(&c->pairs_by_stored);
    pf_number_map_free(&c->stored_forms);
    pf_buffer_free(&c->texts);
    pf_buffer_free(&c->text);
    pf_buffer_free(&c->usual);
    wk_speller_free(&c->speller);
}

/* ---- all keys and constraints ---- */

static bool has_text(const st_type_def *type, const wk_run_plan *key)
{
    for (uint32_t i = 0; i < key->count; i++)
        if (type->properties[key->columns[i]].type == ST_STRING)
            return true;
    return false;
}

static sluice_status examine_key(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    key_holder holder = {type, .key = {ST_RUN_KEY, .count = type->key_count}};
    comparison c = {job, .name = type->name};

    for (uint32_t i = 0; i < type->key_count; i++)
        holder.key.columns[i] = type->key[i];
    if (!has_text(type, &holder.key) || !load_is_named(job, type))
        return SLUICE_OK;
    sluice_status status = PF_ARRAY_PUSH(&c.holders, err, holder);
    if (status == SLUICE_OK)
        status = compare_keys(&c, write, err);
    free_comparison(&c);
    return status;
}

/* The rows of a shared type, or those that have the label besides their type's, lie among nodes of other labels. */
static bool is_identified_by(const st_type_def *type, const st_rule *rule)
{
    for (uint32_t i = 0; !rule->scope.type && i < rule->scope.count; i++)
        if (!st_type_has_label(type, rule->scope.labels[i]))
            return false;
    return !type->shared && st_has_generated_key(type) && st_rule_tuple(rule, type);
}

static sluice_status list_holders(comparison *c, const st_rule *rule, bool *ret_is_named, sluice_error *err)
{
    const st_snapshot *base = c->job->plan.base;
    const st_schema *schema = st_snapshot_view(base)->schema;

    for (uint32_t t = 0; (t = st_rule_next_type(base, rule, t)) < schema->type_count; t++) {
        const st_type_def *type = st_schema_find_table(c->job->payload.schema, schema->types[t].table);
        if (!type || !is_identified_by(type, rule))
            continue;
        key_holder holder = {type, .key = {ST_RUN_UNIQUE, st_rule_tuple(rule, type)->id, .count = rule->count}};
        for (uint32_t i = 0; i < rule->count; i++)
            holder.key.columns[i] = (uint32_t)st_type_find_property(type, rule->properties[i]);
        if (!has_text(type, &holder.key))
            continue;
        *ret_is_named |= load_is_named(c->job, type);
        PF_TRY(PF_ARRAY_PUSH(&c->holders, err, holder));
    }
    return SLUICE_OK;
}

static sluice_status examine_constraint(load_job *job, const st_rule *rule, co_write *write, sluice_error *err)
{
    comparison c = {job, .name = rule->scope.type ? rule->scope.type : rule->scope.labels[0]};
    bool is_named = false;

    sluice_status status = list_holders(&c, rule, &is_named, err);
    if (status == SLUICE_OK && is_named)
        status = compare_keys(&c, write, err);
    free_comparison(&c);
    return status;
}

static bool checks_spelling(load_job *job)
{
    const co_load_mode mode = job->spec->options->mode;
    return load_given(job)->spec->options->checks_spelling && mode != CO_LOAD_OVERWRITE && mode != CO_LOAD_DELETE;
}

bool load_may_refuse_respelled(load_job *job)
{
    return checks_spelling(job) && may_refuse(job);
}

sluice_status load_find_respelled(load_job *job, co_write *write, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    PF_ASSERT(job->plan.base && !job->wide && !job->respelled[0]);
    if (!checks_spelling(job))
        return SLUICE_OK;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (!type->edge)
            PF_TRY(examine_key(job, type, write, err));
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        if (rule->kind == ST_RULE_UNIQUE && !rule->scope.edges && (rule->scope.type || rule->scope.count > 0))
            PF_TRY(examine_constraint(job, rule, write, err));
    return SLUICE_OK;
}
