/*
 * The file FORMAT, which makes a directory a graph and holds its version.
 *
 * Invariant: no log segment, and no file that a commit or an intent names, has a later version than FORMAT. All versions have texts of one length
 * that differ in one byte, so the file is raised in place and a crash leaves the old version or the new one.
 */
#ifndef STORE_GRAPH_FORMAT_H
#define STORE_GRAPH_FORMAT_H

#include "platform/volume/volume.h"

#define ST_FORMAT_FILE   "FORMAT"
#define ST_FORMAT_PREFIX "sluice-graph/"
#define ST_FORMAT_GUARD  '+'
#define ST_FORMAT_SHARES '='
#define ST_FORMAT_BYTES  (sizeof ST_FORMAT_PREFIX + 1) /* with the digit and LF, without NUL */

void st_format_text(unsigned version, char ret_text[ST_FORMAT_BYTES]);
/* NOT_FOUND: there is no FORMAT. UNSUPPORTED_FORMAT: it is invalid, or with PF_REASON_NEWER_FORMAT of a
 * later version. */
sluice_status st_format_read(pf_volume *volume, unsigned *ret_version, sluice_error *err);
/* Sets the hint for a FORMAT that is lost or damaged. */
void st_format_hint_at_repair(sluice_error *err);
/* Durably replaces its LF by ST_FORMAT_GUARD (store/graph/term.h) or ST_FORMAT_SHARES (store/graph/sharing.h), or the
 * reverse. */
sluice_status st_format_set_ending(pf_volume *volume, char ending, sluice_error *err);
/* Makes FORMAT durably hold at least this version. */
sluice_status st_format_raise(pf_volume *volume, unsigned version, sluice_error *err);

#endif
