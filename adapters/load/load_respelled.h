/*
 * Finds new keys that are other keys in another spelling, so that the load would double or replace their nodes. It changes no
 * row. A *key* is the value of a constraint (store/labels/rule_values.h) in a type that has it as its key, or whose key is generated.
 *
 *   | a load is reported if                                                                | see worker/load/key_forms.h |
 *   | a new key has the normal form of another key, whether stored or new                  | one of them is then odd     |
 *   | most new keys have the folded form of a stored key that it lacks; one only in a sync | a dump in capitals          |
 *
 * The workers mark the staged fragments that have odd keys. Without those the work is bounded: it takes a sample of the new keys,
 * looks up the usual spellings of a few, and reads a sample of the stored keys, or in a sync those that it deletes.
 *
 * These reads are not in the read set, since parallel loads of new keys must not conflict.
 */
#ifndef ADAPTERS_LOAD_LOAD_RESPELLED_H
#define ADAPTERS_LOAD_LOAD_RESPELLED_H

#include "adapters/load/load_job.h"

/* The leader, once a plan has its outcome, and while the write's base has the load's schema. Sets job->respelled, if the
 * options ask for it. */
sluice_status load_find_respelled(load_job *job, co_write *write, sluice_error *err);

#endif
