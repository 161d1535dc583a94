/*
 * Fetching columns (fragment_columns.h) in rounds, each for all fragments at once: the footer locates the batches'
 * messages, and these locate the columns' buffers. The footer of a packed file locates the buffers itself.
 *
 * The lenders of thin fragments (borrows.h) follow in the same rounds, once the thin fragments' footers are known.
 */
#include "store/fragment/fragment_columns.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/arrow/ipc.h"
#include "store/bucket/bucket.h"
#include "store/bucket/partial.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/fragment_impl.h"

#define TAIL (4u + ST_IPC_MAGIC_LENGTH) /* after the footer: its length and the magic */

typedef struct fetch {
    uint64_t table;
    const st_column_choice *choice;
    const st_fragment_info *info;
    char path[ST_PATH_MAX];
    st_partial *partial;   /* NULL: the file is to be opened whole */
    st_fragment *fragment; /* owns `partial` */
} fetch;

static sluice_status want_tail(fetch *one, sluice_error *err)
{
    const uint64_t length = fg_guess_footer(one->info);

    (void)err;
    st_partial_want(one->partial, one->info->bytes - length, length);
    return SLUICE_OK;
}

/* With the marker before it. A wrong length is found out when the fragment is opened. */
static sluice_status want_footer(fetch *one, sluice_error *err)
{
    const uint64_t bytes = one->info->bytes;
    const uint64_t length = (uint64_t)pf_get_u32(st_partial_data(one->partial) + bytes - TAIL) + TAIL + ST_IPC_PREFIX;

    (void)err;
    if (length <= bytes)
        st_partial_want(one->partial, bytes - length, length);
    return SLUICE_OK;
}

static bool wants_batch(const fetch *one, uint32_t batch)
{
    return !one->choice->wants_batch || one->choice->wants_batch(one->choice->context, one->fragment, batch);
}

static sluice_status want_messages(fetch *one, sluice_error *err)
{
    bool wants_any = false;

    const sluice_status status =
        st_fragment_open_partial(one->partial, one->path, one->table, one->info, &one->fragment, err);
    if (status != SLUICE_OK) {
        one->partial = NULL;
        return status;
    }
    for (uint32_t column = 0; column < one->fragment->own_columns; column++)
        wants_any |= one->choice->wants(one->choice->context, one->fragment, column);
    if (one->choice->wants_form && !fg_records_form(one->fragment) && st_fragment_batches(one->fragment) > 0)
        PF_TRY(fg_want_message(one->fragment, 0, err));
    for (uint32_t batch = 0; (wants_any || one->choice->wants_sizes) && batch < st_fragment_batches(one->fragment);
         batch++) {
        if (!wants_batch(one, batch))
            continue;
        if (wants_any)
            fg_want_small_batch(one->fragment, batch);
        PF_TRY(fg_want_message(one->fragment, batch, err));
    }
    return SLUICE_OK;
}

static sluice_status want_buffers(fetch *one, sluice_error *err)
{
    for (uint32_t column = 0; column < one->fragment->own_columns; column++) {
        bool wanted = one->choice->wants(one->choice->context, one->fragment, column);
        for (uint32_t batch = 0; wanted && batch < st_fragment_batches(one->fragment); batch++) {
            st_byte_range buffers;
            if (!wants_batch(one, batch))
                continue;
            PF_TRY(st_fragment_column_range(one->fragment, batch, column, &buffers, err));
            st_partial_want(one->partial, buffers.offset, buffers.length);
        }
    }
    return SLUICE_OK;
}

static void end_fetch(fetch *one)
{
    if (!one->fragment)
        st_partial_close(one->partial);
    st_fragment_close(one->fragment);
    one->partial = NULL;
    one->fragment = NULL;
}

/* The caller ends each fetch, also after an error. */
static sluice_status run_rounds(pf_volume *volume, fetch *all, size_t count, st_fetch mode, sluice_error *err)
{
    static sluice_status (*const rounds[])(fetch *, sluice_error *) = {want_tail, want_footer, want_messages,
                                                                       want_buffers};
    st_partial *partials[ST_PREFETCH_MAX];

    for (fetch *one = all; one < all + count; one++) {
        if (one->info->attached)
            continue;
        PF_TRY(st_sealed_path(one->table, ST_FRAGMENT_FOLDER, one->info->name, one->path, err));
        PF_TRY(st_partial_open(volume, one->path, one->info->bytes, mode, &one->partial, err));
    }
    for (size_t round = 0; round < sizeof rounds / sizeof *rounds; round++) {
        for (size_t i = 0; i < count; i++) {
            sluice_status status = all[i].partial ? rounds[round](&all[i], err) : SLUICE_OK;
            if (status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT) { /* the whole file will decide */
                pf_error_clear(err);
                end_fetch(&all[i]);
            } else {
                PF_TRY(status);
            }
            partials[i] = all[i].partial;
        }
        PF_TRY(st_partials_fetch(volume, partials, count, mode, err));
    }
    return SLUICE_OK;
}

/* Opens no lender. */
static sluice_status open_file(pf_volume *volume, uint64_t table, const st_fragment_info *info,
                               const st_column_choice *choice, st_fragment **ret_fragment, sluice_error *err)
{
    fetch one = {.table = table, .choice = choice, .info = info};
    sluice_status status =
        choice && st_is_bucket(volume) ? run_rounds(volume, &one, 1, ST_FETCH_PLANNED, err) : SLUICE_OK;

    *ret_fragment = status == SLUICE_OK ? one.fragment : NULL;
    if (*ret_fragment) {
        st_fragment_set_volume(one.fragment, volume);
        one = (fetch){0};
    }
    end_fetch(&one);
    return status != SLUICE_OK || *ret_fragment ? status : st_fragment_open(volume, table, info, ret_fragment, err);
}

sluice_status st_fragments_prefetch(pf_volume *volume, uint64_t table, const st_fragment_info *const *infos,
                                    size_t count, const st_column_choice *choice, sluice_error *err)
{
    fetch all[ST_PREFETCH_MAX];

    PF_ASSERT(count <= ST_PREFETCH_MAX);
    for (size_t i = 0; i < count; i++)
        all[i] = (fetch){.table = table, .choice = choice, .info = infos[i]};
    sluice_status status = run_rounds(volume, all, count, ST_FETCH_AHEAD, err);
    for (size_t i = 0; i < count; i++)
        end_fetch(&all[i]);
    return status;
}

sluice_status st_fragment_column_bytes(st_fragment *fragment, uint32_t column, uint64_t *ret_bytes, sluice_error *err)
{
    const bool is_own = column < fragment->own_columns;

    PF_ASSERT(column < fragment->columns);
    *ret_bytes = is_own ? 0 : fragment->thin->footer.columns[column - fragment->own_columns].bytes;
    for (uint32_t batch = 0; is_own && batch < fragment->batch_count; batch++) {
        st_byte_range range;
        PF_TRY(st_fragment_column_range(fragment, batch, column, &range, err));
        *ret_bytes += range.length;
    }
    return SLUICE_OK;
}

/* ---- lenders ---- */

typedef struct loan { /* a lender of an open thin fragment */
    st_fragment *borrower;
    uint32_t lender;
    const st_column_choice *asked; /* of the borrower; NULL: all columns */
    st_column_choice choice;       /* the same of the lender; it points to this struct */
    st_fragment_info info;
} loan;

static bool is_asked_of_lender(const loan *of, uint32_t column)
{
    const st_fragment *borrower = of->borrower;
    return column >= borrower->own_columns &&
           borrower->thin->origins[column - borrower->own_columns].lender == of->lender &&
           (!of->asked || of->asked->wants(of->asked->context, borrower, column));
}

static bool wants_lent_column(const void *context, const st_fragment *lender, uint32_t column)
{
    const loan *of = context;
    const int at = st_fragment_find_property(of->borrower, st_fragment_spec(lender, column)->property);
    return at >= 0 && is_asked_of_lender(of, (uint32_t)at);
}

/* The lender's own bounds may be those of replaced values, so the borrower's decide. */
static bool wants_lent_batch(const void *context, const st_fragment *lender, uint32_t batch)
{
    const loan *of = context;
    (void)lender;
    return batch < of->borrower->batch_count &&
           (!of->asked->wants_batch || of->asked->wants_batch(of->asked->context, of->borrower, batch));
}

/* False if nothing has to be opened or fetched of this lender. */
static bool find_loan(st_fragment *borrower, uint32_t lender, const st_column_choice *asked, loan *ret_loan)
{
    if (lender >= fg_lender_count(borrower) ||
        (borrower->thin->lenders[lender] && !borrower->thin->lenders[lender]->map.is_partial))
        return false;
    *ret_loan = (loan){borrower,
                       lender,
                       asked,
                       {.wants = wants_lent_column, .context = ret_loan, .wants_batch = wants_lent_batch},
                       fg_lender_info(borrower, lender)};
    for (uint32_t column = borrower->own_columns; column < borrower->columns; column++)
        if (is_asked_of_lender(ret_loan, column))
            return true;
    return false;
}

static sluice_status prefetch_loans(pf_volume *volume, const loan *loans, size_t count, sluice_error *err)
{
    st_wanted_file whole[ST_PREFETCH_MAX];
    fetch partial[ST_PREFETCH_MAX];
    size_t whole_count = 0, partial_count = 0, taken;

    PF_ASSERT(count <= ST_PREFETCH_MAX);
    for (const loan *one = loans; one < loans + count; one++) {
        const uint64_t table = one->borrower->thin->table;
        if (one->asked && one->info.bytes >= ST_PARTIAL_FROM_BYTES) {
            partial[partial_count++] = (fetch){.table = table, .choice = &one->choice, .info = &one->info};
        } else {
            whole[whole_count] = (st_wanted_file){.bytes = one->info.bytes};
            PF_TRY(st_sealed_path(table, ST_FRAGMENT_FOLDER, one->info.name, whole[whole_count++].path, err));
        }
    }
    if (whole_count > 1) /* opening a file will fetch it */
        PF_TRY(st_bucket_prefetch(volume, whole, whole_count, &taken, err));
    const sluice_status status = run_rounds(volume, partial, partial_count, ST_FETCH_AHEAD, err);
    for (size_t i = 0; i < partial_count; i++)
        end_fetch(&partial[i]);
    return status;
}

static sluice_status open_loan(pf_volume *volume, const loan *one, sluice_error *err)
{
    st_fragment *file = NULL;

    PF_TRY(open_file(volume, one->borrower->thin->table, &one->info, one->asked ? &one->choice : NULL, &file, err));
    const sluice_status status = fg_lender_bind(one->borrower, one->lender, file, err);
    if (status != SLUICE_OK)
        st_fragment_close(file);
    return status;
}

sluice_status st_fragment_open_lenders(pf_volume *volume, st_fragment *fragment, const st_column_choice *choice,
                                       sluice_error *err)
{
    loan loans[ST_LENDERS_MAX];
    size_t count = 0;

    for (uint32_t end = 0; end < 2; end++)
        if (st_fragment_codings(fragment)->ends[end].directory.name[0] &&
            (!choice || choice->wants(choice->context, fragment, end)))
            PF_TRY(fg_fetch_directory(fragment, volume, end, err));
    for (uint32_t i = 0; i < fg_lender_count(fragment); i++)
        count += find_loan(fragment, i, choice, &loans[count]);
    if (count > 0 && st_is_bucket(volume))
        PF_TRY(prefetch_loans(volume, loans, count, err));
    for (size_t i = 0; i < count; i++)
        if (!fragment->thin->lenders[loans[i].lender])
            PF_TRY(open_loan(volume, &loans[i], err));
    return SLUICE_OK;
}

sluice_status st_fragment_open_columns(pf_volume *volume, uint64_t table, const st_fragment_info *info,
                                       const st_column_choice *choice, st_fragment **ret_fragment, sluice_error *err)
{
    PF_TRY(open_file(volume, table, info, choice, ret_fragment, err));
    if (!(*ret_fragment)->thin || !st_is_bucket(volume))
        return SLUICE_OK;
    (*ret_fragment)->mode = ST_FETCH_ON_DEMAND;
    const sluice_status status = st_fragment_open_lenders(volume, *ret_fragment, choice, err);
    if (status != SLUICE_OK) {
        st_fragment_close(*ret_fragment);
        *ret_fragment = NULL;
    }
    return status;
}

sluice_status st_lenders_prefetch(pf_volume *volume, uint64_t table, const st_fragment_info *const *infos, size_t count,
                                  const st_column_choice *choice, sluice_error *err)
{
    st_fragment *borrowers[ST_PREFETCH_MAX] = {0};
    loan loans[ST_PREFETCH_MAX];
    sluice_status status = SLUICE_OK;

    PF_ASSERT(count <= ST_PREFETCH_MAX);
    for (size_t i = 0; i < count && status == SLUICE_OK; i++) {
        status = open_file(volume, table, infos[i], choice, &borrowers[i], err);
        if (status == SLUICE_CORRUPT) { /* the reader reports it, if it gets that far */
            pf_error_clear(err);
            status = SLUICE_OK;
        }
    }
    for (uint32_t lender = 0; lender < ST_LENDERS_MAX && status == SLUICE_OK; lender++) {
        size_t found = 0;
        for (size_t i = 0; i < count; i++)
            found += borrowers[i] && find_loan(borrowers[i], lender, choice, &loans[found]);
        if (found > 0)
            status = prefetch_loans(volume, loans, found, err);
    }
    for (size_t i = 0; i < count; i++)
        st_fragment_close(borrowers[i]);
    return status;
}
