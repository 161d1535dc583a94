/* Reads the ledger of lasting operation ids, and puts a new one into a state (store/state/ledger.h). */
#include "store/state/ledger.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/state/codec.h"
#include "store/state/page.h"
#include <stdlib.h>
#include <string.h>

#define OPEN_LEDGERS 4u /* branches of a handle */

static const st_field ledger_fields[] = {
    ST_FIELD_FORMAT("sluice-ledger/1"),
    ST_FIELD_U64(st_ledger, through, "through", .min = 1),
    ST_FIELD_LIST(st_ledger, runs, run_count, "runs", .fields = st_run_info_fields),
    {0},
};

sluice_status st_ledger_read(const st_table_entry *entry, st_ledger *ret_ledger, sluice_error *err)
{
    *ret_ledger = (st_ledger){0};
    if (!entry)
        return SLUICE_OK;
    return st_fields_decode(ledger_fields, entry->name, strlen(entry->name), ret_ledger, err);
}

sluice_status st_ledger_read_at(const st_table_entry *entry, uint64_t generation, st_ledger *ret_ledger,
                                sluice_error *err)
{
    PF_TRY(st_ledger_read(entry, ret_ledger, err));
    if (ret_ledger->through <= generation)
        return SLUICE_OK;
    st_ledger_free(ret_ledger);
    return pf_fail(err, SLUICE_CORRUPT, "the ledger of generation %llu covers later generations",
                   (unsigned long long)generation);
}

sluice_status st_ledger_encode(const st_ledger *ledger, pf_buffer *buffer, sluice_error *err)
{
    return st_fields_encode(ledger_fields, ledger, buffer, err);
}

void st_ledger_free(st_ledger *ledger)
{
    free(ledger->runs);
    *ledger = (st_ledger){0};
}

/* The second half of a request's digest is left out, since that of a distributed load depends on its division into parts. */
uint64_t st_ledger_hash(const pf_id *operation, const pf_sha256 *request)
{
    uint8_t bytes[sizeof operation->bytes + sizeof request->bytes / 2];

    if (!request)
        return pf_xxh64_of(operation->bytes, sizeof operation->bytes);
    memcpy(bytes, operation->bytes, sizeof operation->bytes);
    memcpy(bytes + sizeof operation->bytes, request->bytes, sizeof request->bytes / 2);
    return pf_xxh64_of(bytes, sizeof bytes);
}

/* ---- lookups ---- */

typedef struct open_ledger {
    char *text; /* of the entry; NULL: unused */
    st_ledger ledger;
    st_run **runs; /* each is opened at its first use */
} open_ledger;

static void close_ledger(open_ledger *open)
{
    for (uint32_t i = 0; open->runs && i < open->ledger.run_count; i++)
        st_run_close(open->runs[i]);
    free(open->runs);
    free(open->text);
    st_ledger_free(&open->ledger);
    *open = (open_ledger){0};
}

static void close_ledgers(void *data)
{
    open_ledger *all = data;
    for (uint32_t i = 0; i < OPEN_LEDGERS; i++)
        close_ledger(&all[i]);
    free(all);
}

/* Switches to the ledger of this entry. The runs that both have stay open, so their blocks are not verified again. */
static sluice_status follow_entry(open_ledger *open, const st_table_entry *entry, uint64_t generation,
                                  sluice_error *err)
{
    open_ledger next = {0};

    if (open->text && strcmp(open->text, entry->name) == 0)
        return SLUICE_OK;
    PF_TRY(st_ledger_read_at(entry, generation, &next.ledger, err));
    next.text = strdup(entry->name);
    next.runs = calloc((size_t)next.ledger.run_count + 1, sizeof(st_run *));
    if (!next.text || !next.runs) {
        close_ledger(&next);
        return pf_fail_memory(err);
    }
    for (uint32_t i = 0; i < next.ledger.run_count && i < open->ledger.run_count; i++) {
        if (strcmp(next.ledger.runs[i].name, open->ledger.runs[i].name) == 0) {
            next.runs[i] = open->runs[i];
            open->runs[i] = NULL;
        }
    }
    close_ledger(open);
    *open = next;
    return SLUICE_OK;
}

/* Leaves *generation unchanged if the run has no position above `after` for the hash. */
static sluice_status find_in_run(st_run *run, uint64_t hash, uint64_t after, uint64_t *generation, sluice_error *err)
{
    const st_run_entry *entry = NULL;
    st_run_cursor cursor;
    bool may_contain = false;

    PF_TRY(st_run_may_contain(run, hash, &may_contain, err));
    if (!may_contain)
        return SLUICE_OK;
    PF_TRY(st_run_seek(run, hash, hash, &cursor, err));
    do
        PF_TRY(st_run_next(&cursor, &entry, err));
    while (entry && entry->position <= after);
    if (entry)
        *generation = entry->position;
    return SLUICE_OK;
}

sluice_status st_ledger_find(st_graph *graph, const st_view *view, uint64_t hash, uint64_t after,
                             uint64_t *ret_generation, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(view, ST_LEDGER_TABLE);

    *ret_generation = 0;
    if (!entry)
        return SLUICE_OK;
    open_ledger *all = st_graph_keep(graph, ST_KEPT_LEDGERS, OPEN_LEDGERS * sizeof *all, close_ledgers);
    if (!all)
        return pf_fail_memory(err);
    open_ledger *open = &all[view->incarnation % OPEN_LEDGERS];
    PF_TRY(follow_entry(open, entry, view->generation, err));
    for (uint32_t i = 0; i < open->ledger.run_count && *ret_generation == 0; i++) {
        if (!open->runs[i])
            PF_TRY(st_run_open_on_demand(st_graph_volume(graph), ST_LEDGER_TABLE, &open->ledger.runs[i], &open->runs[i],
                                         err));
        PF_TRY(find_in_run(open->runs[i], hash, after, ret_generation, err));
        if (*ret_generation > open->ledger.through)
            return pf_fail(err, SLUICE_CORRUPT,
                           ST_LEDGER_FOLDER "/%s names a generation that its ledger does not cover",
                           open->ledger.runs[i].name);
    }
    return SLUICE_OK;
}

/* ---- publishing ---- */

/* Adds the ledger's entry without a name, and returns its index. */
static sluice_status insert_entry(st_entries *entries, int64_t *ret_at, sluice_error *err)
{
    uint32_t at = entries->count;

    PF_TRY(PF_RESIZE(entries->items, (size_t)entries->count + 1, err));
    for (; at > 0 && entries->items[at - 1].id > ST_LEDGER_TABLE; at--)
        entries->items[at] = entries->items[at - 1];
    entries->items[at] = (st_table_entry){.id = ST_LEDGER_TABLE};
    entries->count++;
    *ret_at = at;
    return SLUICE_OK;
}

sluice_status st_ledger_apply(st_entries *entries, const st_fold *fold, bool *ret_applied, sluice_error *err)
{
    int64_t at = st_entries_find(entries, ST_LEDGER_TABLE);
    st_ledger current = {0};

    PF_ASSERT(fold->table == ST_LEDGER_TABLE && fold->ledger);
    if (at >= 0)
        PF_TRY(st_ledger_read(&entries->items[at], &current, err));
    *ret_applied = current.through == fold->ledger_base;
    st_ledger_free(&current);
    if (!*ret_applied)
        return SLUICE_OK;
    if (at < 0)
        PF_TRY(insert_entry(entries, &at, err));
    st_table_entry_free(&entries->items[at]);
    entries->items[at] = (st_table_entry){.id = ST_LEDGER_TABLE, .name = strdup(fold->ledger)};
    if (!entries->items[at].name)
        return pf_fail_memory(err);
    return SLUICE_OK;
}
