/*
 * Text files as people save them. Detection fills a dialect from a file's first bytes; tidying then rewrites the file,
 * as a stream, into the one form that the parallel reader knows. Dropped lines become empty, so line numbers stay.
 */
#ifndef WORKER_INGEST_TIDY_H
#define WORKER_INGEST_TIDY_H

#include "worker/ingest/source.h"
#include "worker/ingest/unpack.h"

/* Corrects the packing, the encoding, and a format that was only assumed, by the content. Unless the dialect is `planned`,
 * completes it: what the user gave stays, and so does any reading under which the first row fits. */
sluice_status wk_detect(const wk_source *packed, const char *name, bool planned, wk_packing *packing, wk_format *format,
                        wk_dialect *dialect, sluice_error *err);
/* Does the first line of this head of a file end with a lone CR? Then CR, LF and CR LF each end a line. */
bool wk_has_cr_lines(const char *text, size_t length, char quote);
bool wk_needs_tidying(wk_format format, const wk_dialect *dialect);
/* wk_unpack, followed for text by pf_decode and whatever else the dialect asks for. */
sluice_status wk_tidy(wk_packing packing, wk_format format, const wk_dialect *dialect, const wk_flow *flow,
                      sluice_error *err);

#endif
