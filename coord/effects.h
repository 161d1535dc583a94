/*
 * The effects that are visible by themselves, for the adapters that have them (OW-030, OW-031, OW-096;
 * docs/internals/protocol.md "Recovery").
 *
 * | effect        | not done                 | done                | foreign             | undo                      |
 * |---------------|--------------------------|---------------------|---------------------|---------------------------|
 * | create ref    | name absent              | this incarnation    | another incarnation | remove, if still this one |
 * | remove ref    | the captured incarnation | absent              | another incarnation | none: completed forward   |
 * | move to trash | source name present      | only the trash name | neither, or both    | move back, if name is free|
 *
 * A follow-up (a merged branch that is to go) has no part before the commit: it is completed after it, forward only.
 *
 * All three functions are idempotent, compare before they change anything, and never touch what is somebody else's.
 * They are called under the intent's slot lock only.
 */
#ifndef COORD_EFFECTS_H
#define COORD_EFFECTS_H

#include "coord/base/adapter.h"

extern const co_effect_ops co_effects;

#endif
