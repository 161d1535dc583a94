/*
 * The flags --compress and --no-compress, which loads and optimize share.
 */
#ifndef OPS_COMPRESSION_H
#define OPS_COMPRESSION_H

#include "ops/operation.h"
#include "store/fragment/fragment.h"

#define OP_NO_COMPRESS_FIELD {"no-compress", 0, OP_FLAG, NULL, "store plain Arrow files, also in later writes", 0}

/* ST_COMPRESSION_UNSET if neither flag is given. */
static inline sluice_status op_read_compression(const op_call *call, st_compression *ret_compression, sluice_error *err)
{
    const bool on = op_given(call, "compress"), off = op_given(call, "no-compress");
    *ret_compression = on ? ST_COMPRESSION_ON : off ? ST_COMPRESSION_OFF : ST_COMPRESSION_UNSET;
    return on && off ? pf_fail(err, SLUICE_USAGE, "give either --compress or --no-compress") : SLUICE_OK;
}

#endif
