/*
 * The mark of a plain revert: a line in its trailer (store/state/trailer.h) that names the commit whose state it has restored.
 * A merge reads it before it deletes its source.
 */
#ifndef ADAPTERS_COMMON_REVERT_MARK_H
#define ADAPTERS_COMMON_REVERT_MARK_H

#define AD_REVERT_MARK "revert " /* the commit's id and LF follow */

#endif
