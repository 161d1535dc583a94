/*
 * Packs the columns of one fragment batch by batch, and codes its endpoints. It is a part of the fragment's writer.
 */
#ifndef STORE_FRAGMENT_FRAGMENT_PACKER_H
#define STORE_FRAGMENT_FRAGMENT_PACKER_H

#include "store/arrow/ipc.h"
#include "store/fragment/key_directory.h"

typedef struct fg_packer {         /* zeroed at first */
    bool is_required;              /* a packed form is used even where it is larger */
    const st_key_coder *coders[2]; /* of the first two columns, or NULL */
    uint32_t count;
    st_text_packer *texts;          /* of each column */
    st_ipc_substitute *substitutes; /* likewise, for the last batch */
    pf_buffer ranks;
    uint64_t batches, coded_batches[2];
} fg_packer;

sluice_status fg_packer_prepare(fg_packer *packer, uint32_t columns, sluice_error *err);
sluice_status fg_packer_pack(fg_packer *packer, const st_column *columns, st_ipc_rows rows, sluice_error *err);
st_codings fg_packer_codings(const fg_packer *packer); /* of the batches so far */
void fg_packer_free(fg_packer *packer);

#endif
