/* The rows of a task (window.h). A row that is malformed or long is not held, but taken at once after those before it. */
#include "ops/input/bind/window.h"
#include "ops/input/bind/float_lists.h"

#define WINDOW_BYTES ((size_t)64 << 10)
#define WINDOW_CELLS 4096u

typedef struct window {
    bind_state *binder;
    bind_walk walk;
    uint64_t end; /* the row after the piece */
    uint32_t count, room;
    bind_held_row rows[BIND_WINDOW_ROWS];
    wk_cell cells[WINDOW_CELLS];
    size_t used;
    char bytes[WINDOW_BYTES];
} window;

static sluice_status fail_changed(const imp_table *table, sluice_error *err)
{
    return imp_fail(table, table->line, SLUICE_INPUT_CHANGED, NULL, err, "the file changed while it was read");
}

static sluice_status take_row(const window *own, const bind_held_row *held, sluice_error *err)
{
    bind_state *binder = own->binder;

    if (binder->row == own->end)
        return fail_changed(binder->input->table, err);
    binder->held = held;
    binder->element.type = NULL;
    binder->element.stored.reader = NULL;
    binder->labels = (st_datum){0};
    binder->exists = binder->is_doomed = binder->gives_id = binder->fault.present = false;
    binder->directory_key = NULL;
    binder->group = 0;
    PF_TRY(own->walk.each(binder, err));
    binder->row++;
    return SLUICE_OK;
}

/* Meanwhile the table shows each held row in place of its current one. */
static sluice_status take_held_rows(window *own, sluice_error *err)
{
    imp_table *table = own->binder->input->table;
    const bind_held_row current = {table->cells, table->line, .record = table->record};
    const wk_fault *fault = table->fault;
    sluice_status status = SLUICE_OK;

    if (own->count == 0)
        return SLUICE_OK;
    own->walk.look_ahead(own->binder, own->rows, own->count);
    table->fault = NULL;
    for (const bind_held_row *row = own->rows; status == SLUICE_OK && row < own->rows + own->count; row++) {
        table->cells = row->cells;
        table->line = row->line;
        table->record = row->record;
        status = take_row(own, row, err);
    }
    table->cells = current.cells;
    table->line = current.line;
    table->record = current.record;
    table->fault = fault;
    own->count = 0;
    own->used = 0;
    return status;
}

static inline bool hold_text(window *own, const char **text, size_t length)
{
    if (length > WINDOW_BYTES - own->used)
        return false;
    if (length > 0)
        *text = memcpy(own->bytes + own->used, *text, length);
    own->used += length;
    return true;
}

/* False if the window has no room for it. */
static bool hold_row(window *own, const imp_table *table)
{
    bind_held_row *row = &own->rows[own->count];

    row->cells = &own->cells[own->count * table->count];
    row->line = table->line;
    row->record = own->binder->job->options.rejects_path ? table->record : (wk_name){0};
    for (uint32_t i = 0; i < table->count; i++) {
        row->cells[i] = table->cells[i];
        if (!hold_text(own, &row->cells[i].text, row->cells[i].length))
            return false;
    }
    if (!hold_text(own, &row->record.text, row->record.length))
        return false;
    own->count++;
    return true;
}

static bool has_current_row(const bind_input *input)
{
    const wk_cell *cell = input->only ? &input->table->cells[input->label_column] : NULL;
    return !cell || imp_equals((wk_name){cell->text, cell->length}, input->only);
}

static sluice_status receive_row(void *context, imp_table *table, sluice_error *err)
{
    window *own = context;
    const bind_input *input = own->binder->input;

    if (!table->fault && !has_current_row(input))
        return SLUICE_OK;
    if (table->count != input->fields.count)
        return fail_changed(table, err);
    if (table->fault && !own->binder->job->options.skip_bad_rows) {
        PF_TRY(take_held_rows(own, err));
        return imp_fail_row(table, err);
    }
    if (own->room > 0 && !table->fault && hold_row(own, table))
        return own->count == own->room ? take_held_rows(own, err) : SLUICE_OK;
    PF_TRY(take_held_rows(own, err));
    own->used = 0;
    return take_row(own, NULL, err);
}

static sluice_status take_piece(window *own, const bind_piece *piece, sluice_error *err)
{
    bind_state *binder = own->binder;
    imp_table *table = binder->input->table;
    const uint32_t fitting = WINDOW_CELLS / (table->count + 1);
    bool has_floats; /* which cannot be held */

    PF_TRY(bind_floats_open(binder, &has_floats, err));
    own->room = !own->walk.look_ahead || !binder->uses_index || has_floats ? 0
                : fitting < BIND_WINDOW_ROWS                               ? fitting
                                                                           : BIND_WINDOW_ROWS;
    own->end = piece->first_row + piece->rows;
    binder->piece = piece;
    binder->row = piece->first_row;
    PF_TRY(bind_scan_chunk(binder, table, piece->chunk, true, receive_row, own, err));
    PF_TRY(take_held_rows(own, err));
    return binder->row == own->end ? SLUICE_OK : fail_changed(table, err);
}

sluice_status bind_each_row(bind_state *binder, bind_walk walk, sluice_error *err)
{
    const uint32_t first = binder->tasks.items[binder->task->number],
                   end = binder->tasks.items[binder->task->number + 1];
    window *own = malloc(sizeof *own); /* a small load touches little of it */
    sluice_status status = SLUICE_OK;

    if (!own)
        return pf_fail_memory(err);
    own->binder = binder;
    own->walk = walk;
    own->count = 0;
    own->used = 0;
    for (uint32_t i = first; status == SLUICE_OK && i < end; i++) {
        binder->input = &binder->inputs[binder->pieces.items[i].input];
        if (walk.is_wanted && !walk.is_wanted(binder, binder->input))
            continue;
        status = take_piece(own, &binder->pieces.items[i], err);
        bind_floats_close(binder->input->table);
    }
    binder->held = NULL;
    free(own);
    return status;
}
