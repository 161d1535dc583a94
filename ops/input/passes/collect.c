/*
 * See collect.h. With workers, a run has two steps.
 *
 *   1. Each task writes its mentions to a scratch file, in blocks that are sorted by the range of their hashes.
 *   2. One task for each range reads its part of every block, in the order of the first tasks, and combines the mentions in a
 *      hash table of its own. The tables go to another file, which the caller maps as a layer of its keys.
 *
 * A task omits the repetitions of recent mentions that cannot matter. So the blocks stay small where few keys occur in many rows.
 *
 * A block begins with the offset of each range within it, and that of its end.
 */
#include "ops/input/passes/collect.h"
#include "platform/files/shared_scratch.h"
#include "platform/process/process.h"
#include <stdatomic.h>

#define BLOCK_BYTES     ((size_t)4 << 20)
#define RANGE_BYTES     (UINT64_C(2) << 20) /* of input, whose keys make a table that stays in the cache */
#define RANGES_MAX      1024u
#define TABLE_ALIGNMENT 64u
#define ROW_BYTES_LEAST 4u
#define EARLY_WORDS_MAX (UINT64_C(1) << 22)
#define RECENT_SLOTS    4096u
#define RANK_TAG        0x80000000u /* in the tag of imp_rank_mention, whose other bits are its quota */

typedef enum collecting { AT_ONCE, IN_BLOCKS, REPLAYING } collecting;

typedef struct stored_mention { /* its text follows, padded to 8 bytes */
    imp_key key;
    uint64_t row;
    uint32_t tag, length;
} stored_mention;

typedef struct recent_mention {
    uint64_t hash, row_hash;
    uint32_t check, set, tag;
    uint32_t run, count; /* the run of a task, in this process, that has seen it so often */
} recent_mention;

typedef struct shared_files {
    _Atomic uint64_t block_bytes, layer_bytes;
    _Atomic uint64_t early_rows[]; /* a bit for each row with an early mention. Rows may share one */
} shared_files;

typedef struct built_range {
    uint64_t offset, room, sets;
} built_range;

typedef struct imp_collector {
    imp_job *job;
    const imp_tasks *tasks;
    const imp_combiner *combiner;
    collecting mode;

    /* The last mention that was ranked */
    const imp_table *table;
    uint64_t row;
    uint32_t ordinal; /* within that row */

    /* With workers */
    uint32_t range_count;
    pf_buffer *pending; /* per range */
    size_t pending_bytes;
    recent_mention *recent; /* by hash */
    uint32_t runs;
    PF_ARRAY(uint64_t) blocks; /* their offsets */
    pf_scratch *block_file, *layer_file;
    pf_shared_memory memory;
    uint64_t early_words; /* of early_rows; 0 if it is not to be trusted */
    built_range *built;
} imp_collector;

/* ---- combining ---- */

static shared_files *files_of(const imp_collector *self)
{
    return self->memory.address;
}

/* Successive rows have successive bits, so reading them causes no cache miss. */
static uint64_t bit_of_row(const imp_collector *self, uint64_t table, uint64_t row)
{
    return ((st_mix(table) >> 1) + row) & (self->early_words * 64 - 1);
}

static void mark_early_row(const imp_collector *self, const imp_key *mention)
{
    const uint64_t bit = bit_of_row(self, mention->table, mention->line);
    atomic_fetch_or_explicit(&files_of(self)->early_rows[bit / 64], UINT64_C(1) << bit % 64, memory_order_relaxed);
}

bool imp_may_rank_early(const imp_job *job, const imp_table *table)
{
    const imp_collector *self = job->collector;

    if (self->mode != REPLAYING || self->early_words == 0)
        return true;
    const uint64_t bit = bit_of_row(self, table->number, table->row);
    return atomic_load_explicit(&files_of(self)->early_rows[bit / 64], memory_order_relaxed) >> bit % 64 & 1;
}

/* The entry holds the place of the last early mention: its table, its row in `line`, and its number within that row in the lower
 * half of `row_hash`. The upper half counts the early mentions. */
static bool rank(imp_key *entry, bool is_new, const imp_mention *mention)
{
    const uint64_t count = is_new ? 0 : entry->row_hash >> 32;

    if (count >= (mention->tag & ~RANK_TAG))
        return false;
    *entry = mention->key;
    entry->row_hash |= (count + 1) << 32;
    return true;
}

static sluice_status combine(imp_job *job, const imp_combiner *combiner, const imp_mention *mention, sluice_error *err)
{
    imp_key *entry;
    bool is_new;

    PF_TRY(imp_key_put(job, mention->key, &entry, &is_new, err));
    if (!(mention->tag & RANK_TAG))
        return combiner->combine ? combiner->combine(job, combiner->context, entry, is_new, mention, err) : SLUICE_OK;
    if (rank(entry, is_new, mention))
        mark_early_row(job->collector, &mention->key);
    return SLUICE_OK;
}

/* ---- blocks ---- */

static sluice_status write_block(imp_collector *self, sluice_error *err)
{
    const size_t head = ((size_t)self->range_count + 1) * sizeof(uint64_t);
    pf_buffer block = {0};

    if (self->pending_bytes == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(&block, head + self->pending_bytes, err));
    uint64_t *starts = (void *)block.data;
    starts[0] = head;
    for (uint32_t i = 0; i < self->range_count; i++) {
        pf_buffer *pending = &self->pending[i];
        if (pending->length > 0)
            memcpy(block.data + starts[i], pending->data, pending->length);
        starts[i + 1] = starts[i] + pending->length;
        if (pending->length > 4 * BLOCK_BYTES / self->range_count) /* one key may fill a block */
            pf_buffer_free(pending);
        pending->length = 0;
    }
    const size_t length = head + self->pending_bytes;
    const uint64_t offset = atomic_fetch_add(&files_of(self)->block_bytes, length);
    const sluice_status status = pf_scratch_write_at(self->block_file, offset, block.data, length, err);
    pf_buffer_free(&block);
    self->pending_bytes = 0;
    PF_TRY(status);
    return PF_ARRAY_PUSH(&self->blocks, err, offset);
}

static size_t measure_mention(size_t text_length)
{
    return sizeof(stored_mention) + (text_length + 7) / 8 * 8;
}

static bool is_needless(imp_collector *self, const imp_mention *mention)
{
    const imp_key *key = &mention->key;
    const bool is_ranked = mention->tag & RANK_TAG;
    const uint64_t row_hash = is_ranked ? 0 : key->row_hash;

    if (self->combiner->counts && !is_ranked)
        return false;
    recent_mention *recent = &self->recent[(key->hash + mention->tag) % RECENT_SLOTS];
    if (recent->run != self->runs || recent->hash != key->hash || recent->check != key->check ||
        recent->set != key->set || recent->tag != mention->tag || recent->row_hash != row_hash)
        *recent = (recent_mention){key->hash, row_hash, key->check, key->set, mention->tag, self->runs, 0};
    if (recent->count == (is_ranked ? mention->tag & ~RANK_TAG : 2))
        return true;
    recent->count++;
    return false;
}

static sluice_status add_to_block(imp_collector *self, const imp_mention *mention, sluice_error *err)
{
    if (is_needless(self, mention))
        return SLUICE_OK;
    pf_buffer *pending = &self->pending[imp_key_range(&mention->key, self->range_count)];
    const size_t length = measure_mention(mention->text.length);

    PF_TRY(pf_buffer_reserve(pending, length, err));
    stored_mention *stored = (void *)(pending->data + pending->length);
    *stored = (stored_mention){mention->key, mention->row, mention->tag, (uint32_t)mention->text.length};
    if (mention->text.length > 0) {
        memset(pending->data + pending->length + length - 8, 0, 8);
        memcpy(stored + 1, mention->text.text, mention->text.length);
    }
    pending->length += length;
    self->pending_bytes += length;
    return self->pending_bytes < BLOCK_BYTES ? SLUICE_OK : write_block(self, err);
}

/* ---- in a task ---- */

imp_mention imp_mention_of(const imp_job *job, const imp_table *table, uint32_t set)
{
    imp_mention mention = {.key = imp_key_digest(job, set), .row = table->row};

    mention.key.table = table->number & 0xFFFFFF;
    mention.key.line = table->line & 0xFFFFFFFFFF;
    return mention;
}

sluice_status imp_collect(imp_job *job, const imp_mention *mention, sluice_error *err)
{
    imp_collector *self = job->collector;

    if (self->mode == IN_BLOCKS)
        return add_to_block(self, mention, err);
    return self->mode == AT_ONCE ? combine(job, self->combiner, mention, err) : SLUICE_OK;
}

sluice_status imp_collect_at_once(imp_job *job, const imp_combiner *combiner,
                                  sluice_status (*run)(void *context, sluice_error *err), void *context,
                                  sluice_error *err)
{
    imp_collector *const outer = job->collector, inner = {.job = job, .combiner = combiner, .mode = AT_ONCE};

    job->collector = &inner;
    const sluice_status status = run(context, err);
    job->collector = outer;
    return status;
}

static bool is_at_or_before(const imp_key *mention, const imp_key *last)
{
    if (mention->table != last->table)
        return mention->table < last->table;
    if (mention->line != last->line)
        return mention->line < last->line;
    return (uint32_t)mention->row_hash <= (uint32_t)last->row_hash;
}

sluice_status imp_rank_mention(imp_job *job, const imp_table *table, imp_key key, uint32_t quota, bool *ret_is_early,
                               sluice_error *err)
{
    imp_collector *self = job->collector;
    imp_mention mention = {key, .row = table->row};

    PF_ASSERT(self->combiner->ranks && quota > 0 && quota < RANK_TAG);
    self->ordinal = self->table == table && self->row == table->row ? self->ordinal + 1 : 0;
    self->table = table;
    self->row = table->row;
    mention.key.table = table->number & 0xFFFFFF;
    mention.key.line = table->row & 0xFFFFFFFFFF;
    mention.key.row_hash = self->ordinal;
    mention.tag = RANK_TAG | quota;
    *ret_is_early = false;
    if (self->mode == IN_BLOCKS)
        return add_to_block(self, &mention, err);
    if (self->mode == REPLAYING) {
        const imp_key *last = imp_key_lookup(job, &mention.key);
        *ret_is_early = !last || is_at_or_before(&mention.key, last);
        return SLUICE_OK;
    }
    imp_key *entry;
    bool is_new;
    PF_TRY(imp_key_put(job, mention.key, &entry, &is_new, err));
    *ret_is_early = rank(entry, is_new, &mention);
    return SLUICE_OK;
}

bool imp_is_rehearsal(const imp_job *job)
{
    return job->collector->mode == IN_BLOCKS && job->collector->combiner->ranks;
}

/* ---- the first step ---- */

/* A worker saves the offsets of its blocks after what the task itself has saved, and then their length. */
static sluice_status run_task(void *context, uint32_t index, sluice_error *err)
{
    imp_collector *self = context;
    imp_task *task = self->job->task;
    const size_t before = self->blocks.count;

    self->table = NULL;
    self->runs++;
    PF_TRY(self->tasks->run(self->tasks->context, index, err));
    PF_TRY(write_block(self, err));
    if (!task)
        return SLUICE_OK;
    const uint64_t bytes = (self->blocks.count - before) * sizeof *self->blocks.items;
    if (bytes > 0)
        PF_TRY(pf_buffer_append(&task->saved, self->blocks.items + before, bytes, err));
    self->blocks.count = before;
    return pf_buffer_append(&task->saved, &bytes, sizeof bytes, err);
}

static sluice_status take_blocks(void *context, uint32_t index, co_result *saved, imp_verdict *ret_verdict,
                                 sluice_error *err)
{
    imp_collector *self = context;
    uint64_t bytes;

    memcpy(&bytes, saved->data + saved->length - sizeof bytes, sizeof bytes);
    saved->length -= sizeof bytes + bytes;
    const uint64_t *blocks = (const void *)(saved->data + saved->length);
    if (self->tasks->take)
        PF_TRY(self->tasks->take(self->tasks->context, index, saved, ret_verdict, err));
    for (uint64_t i = 0; *ret_verdict == IMP_VALID && i < bytes / sizeof *blocks; i++)
        PF_TRY(PF_ARRAY_PUSH(&self->blocks, err, blocks[i]));
    return SLUICE_OK;
}

static sluice_status run_tasks(imp_collector *self, collecting mode, sluice_error *err)
{
    imp_tasks tasks = *self->tasks;

    tasks.context = self;
    tasks.run = run_task;
    tasks.take = take_blocks;
    tasks.files[0] = self->block_file;
    self->mode = mode;
    return imp_tasks_run(self->job, &tasks, err);
}

/* ---- the second step ---- */

static sluice_status read_exactly(pf_scratch *file, uint64_t offset, void *bytes, size_t length, sluice_error *err)
{
    size_t got = 0;

    PF_TRY(pf_scratch_read_at(file, offset, bytes, length, &got, err));
    return got == length ? SLUICE_OK : pf_fail(err, SLUICE_IO, "a temporary file is damaged");
}

static sluice_status combine_block(imp_collector *self, uint64_t block, uint32_t range, pf_buffer *bytes,
                                   sluice_error *err)
{
    uint64_t bounds[2];

    PF_TRY(read_exactly(self->block_file, block + range * sizeof *bounds, bounds, sizeof bounds, err));
    const size_t length = (size_t)(bounds[1] - bounds[0]);
    if (length == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(bytes, length, err));
    PF_TRY(read_exactly(self->block_file, block + bounds[0], bytes->data, length, err));
    for (size_t at = 0; at < length;) {
        const stored_mention *stored = (const void *)(bytes->data + at);
        const imp_mention mention = {
            stored->key, stored->row, stored->tag, {(const char *)(stored + 1), stored->length}};
        PF_TRY(combine(self->job, self->combiner, &mention, err));
        at += measure_mention(stored->length);
    }
    return imp_check_in(self->job, err);
}

static uint32_t next_layer_number(const imp_job *job)
{
    return job->layers ? job->layers->number + 1 : 1;
}

/* Writes the overlay's table, and then its texts. */
static sluice_status write_range(imp_collector *self, built_range *range, sluice_error *err)
{
    imp_job *job = self->job;
    const pf_buffer *texts = &job->overlay->texts;
    const size_t table_bytes = job->key_room * sizeof *job->keys;
    const uint64_t bytes = (table_bytes + texts->length + TABLE_ALIGNMENT - 1) / TABLE_ALIGNMENT * TABLE_ALIGNMENT;

    *range = (built_range){atomic_fetch_add(&files_of(self)->layer_bytes, bytes), job->key_room, job->key_sets};
    imp_keys_move_texts(job, next_layer_number(job), range->offset + table_bytes);
    PF_TRY(pf_scratch_write_at(self->layer_file, range->offset, job->keys, table_bytes, err));
    return pf_scratch_write_at(self->layer_file, range->offset + table_bytes, texts->data, texts->length, err);
}

static sluice_status build_range(void *context, uint32_t range, sluice_error *err)
{
    imp_collector *self = context;
    imp_job *job = self->job;
    imp_key_overlay keys;
    pf_buffer bytes = {0};
    sluice_status status = SLUICE_OK;

    PF_TRY(imp_tally(job, &self->built[range], sizeof *self->built, imp_merge_counts, err));
    PF_TRY(imp_tally_all(job, self->combiner->tallies, err));
    imp_keys_overlay(job, &keys);
    if (self->combiner->expected > 0)
        status = imp_keys_reserve(job, self->combiner->expected / self->range_count, err);
    for (size_t i = 0; i < self->blocks.count && status == SLUICE_OK; i++)
        status = combine_block(self, self->blocks.items[i], range, &bytes, err);
    if (status == SLUICE_OK)
        status = write_range(self, &self->built[range], err);
    imp_keys_remove_overlay(job);
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status build_layer(imp_collector *self, sluice_error *err)
{
    imp_job *job = self->job;
    imp_key_layer *layer;
    void *file = NULL;

    PF_TRY(pf_scratch_open(&self->layer_file, err));
    IMP_NEW(job, self->built, self->range_count);
    PF_TRY(imp_tasks_run(job,
                         &(imp_tasks){self->range_count, self->tasks->workers, self, build_range,
                                      .files = {self->block_file, self->layer_file}},
                         err));
    IMP_NEW(job, layer, 1);
    *layer = (imp_key_layer){job->layers, next_layer_number(job), .range_count = self->range_count,
                             .bytes = files_of(self)->layer_bytes};
    IMP_NEW(job, layer->ranges, layer->range_count);
    PF_TRY(pf_scratch_map(self->layer_file, layer->bytes, &file, err));
    layer->file = file;
    for (uint32_t i = 0; i < layer->range_count; i++) {
        layer->ranges[i] = (imp_key_table){(void *)(layer->file + self->built[i].offset), self->built[i].room};
        layer->sets |= self->built[i].sets;
    }
    job->layers = layer;
    return SLUICE_OK;
}

/* ---- both ---- */

static sluice_status collect_and_combine(imp_collector *self, sluice_error *failure, sluice_error *err)
{
    const sluice_status status = run_tasks(self, IN_BLOCKS, self->combiner->ranks ? failure : err);

    if (!self->combiner->ranks)
        PF_TRY(status);
    if (status == SLUICE_CANCELLED)
        return pf_fail(err, status, "the operation was cancelled");
    PF_TRY(write_block(self, err));
    return self->blocks.count > 0 ? build_layer(self, err) : SLUICE_OK;
}

/* A rehearsal skips some checks. So its failure is only reported if the second run meets no earlier one. */
static sluice_status collect_by_range(imp_collector *self, uint64_t bytes, sluice_error *err)
{
    const uint64_t ranges = self->tasks->workers + bytes / RANGE_BYTES;
    sluice_error failure = {0};

    self->range_count = ranges < RANGES_MAX ? (uint32_t)ranges : RANGES_MAX;
    PF_TRY(PF_NEW(self->pending, self->range_count, err));
    PF_TRY(PF_NEW(self->recent, RECENT_SLOTS, err));
    PF_TRY(pf_scratch_open(&self->block_file, err));
    self->early_words = self->combiner->ranks;
    while (self->early_words > 0 && self->early_words < EARLY_WORDS_MAX &&
           self->early_words * 64 < bytes / ROW_BYTES_LEAST)
        self->early_words *= 2;
    PF_TRY(pf_shared_memory_make(sizeof(shared_files) + self->early_words * sizeof(uint64_t), &self->memory, err));
    PF_TRY(collect_and_combine(self, &failure, err));
    pf_scratch_close(self->block_file);
    self->block_file = NULL;
    if (failure.code != SLUICE_OK) /* the rehearsal has missed the later rows */
        self->early_words = 0;
    if (self->combiner->ranks)
        PF_TRY(run_tasks(self, REPLAYING, err));
    if (failure.code != SLUICE_OK && err)
        *err = failure;
    return failure.code;
}

static sluice_status collect_in_caller(imp_collector *self, sluice_error *err)
{
    if (self->combiner->expected > 0)
        PF_TRY(imp_keys_reserve(self->job, self->combiner->expected, err));
    return run_tasks(self, AT_ONCE, err);
}

sluice_status imp_collect_run(imp_job *job, const imp_tasks *tasks, const imp_combiner *combiner, uint64_t bytes,
                              sluice_error *err)
{
    imp_collector self = {.job = job, .tasks = tasks, .combiner = combiner};

    PF_ASSERT(!job->collector);
    job->collector = &self;
    const sluice_status status =
        tasks->workers > 1 && tasks->count > 1 ? collect_by_range(&self, bytes, err) : collect_in_caller(&self, err);
    job->collector = NULL;
    for (uint32_t i = 0; self.pending && i < self.range_count; i++)
        pf_buffer_free(&self.pending[i]);
    free(self.pending);
    free(self.recent);
    PF_ARRAY_FREE(&self.blocks);
    pf_scratch_close(self.block_file);
    pf_scratch_close(self.layer_file);
    if (self.memory.address)
        pf_shared_memory_free(&self.memory);
    return status;
}
