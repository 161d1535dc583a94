/* See fragment_packer.h. */
#include "store/fragment/fragment_packer.h"
#include "platform/array.h"
#include "store/pack/pack.h"

sluice_status fg_packer_prepare(fg_packer *packer, uint32_t columns, sluice_error *err)
{
    PF_TRY(PF_NEW(packer->texts, (size_t)columns + 1, err));
    PF_TRY(PF_NEW(packer->substitutes, (size_t)columns + 1, err));
    packer->count = columns;
    return SLUICE_OK;
}

void fg_packer_free(fg_packer *packer)
{
    for (uint32_t i = 0; i < packer->count; i++) {
        st_text_packer_free(&packer->texts[i]);
        pf_buffer_free(&packer->substitutes[i].bytes);
    }
    free(packer->texts);
    free(packer->substitutes);
    pf_buffer_free(&packer->ranks);
}

static sluice_status pack_column(fg_packer *packer, uint32_t i, const st_column *column, sluice_error *err)
{
    const st_key_coder *coder = i < 2 && column->nulls == 0 ? packer->coders[i] : NULL;
    st_ipc_substitute *packed = &packer->substitutes[i];

    if (coder) {
        PF_TRY(pf_buffer_reserve(&packer->ranks, column->length * sizeof(uint32_t), err));
        uint32_t *ranks = (void *)packer->ranks.data;
        if (coder->rank(coder->context, column, ranks)) {
            packer->coded_batches[i]++;
            packed->is_required = true;
            return st_pack_ranks(column, ranks, &packed->bytes, err);
        }
    }
    packed->is_required = packer->is_required;
    return st_pack_column(&packer->texts[i], column, &packed->bytes, err);
}

sluice_status fg_packer_pack(fg_packer *packer, const st_column *columns, st_ipc_rows rows, sluice_error *err)
{
    packer->batches++;
    for (uint32_t i = 0; i < packer->count; i++) {
        const st_column column = st_column_slice(&columns[i], rows.first, rows.count);
        PF_TRY(pack_column(packer, i, &column, err));
    }
    return SLUICE_OK;
}

st_codings fg_packer_codings(const fg_packer *packer)
{
    st_codings codings = {0};

    for (unsigned end = 0; end < 2; end++)
        if (packer->coded_batches[end] > 0)
            codings.ends[end] =
                (st_coding){packer->coders[end]->directory, packer->coded_batches[end] < packer->batches};
    return codings;
}
