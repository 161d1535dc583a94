/*
 * Finds keys that an input has respelled, and whose nodes the load would therefore replace or double. It changes no row.
 *
 * A *key* is the value of a constraint (store/labels/rule_values.h) in a type that has it as its key, or whose key is generated.
 *
 * A *pair* is a text key that the plan adds, and a stored key with the same folded form (worker/load/spelling.h) that the
 * input has neither as a node nor as an endpoint. Where only the folding unites stored keys too, as with aB and ab or
 * 1.1 and 1.10, chance makes some pairs. So pairs that need it count only if they are far more frequent than among the stored keys.
 *
 * *Twins* are keys with the same canonical form, such as one in NFC and one in NFD. They are a pair even if the input has both,
 * as when one row of a list of edges was respelled. A first load does not look for them.
 *
 * The work follows the input, and is bounded. A plan that adds no text key does none. A sync compares with the keys that it
 * deletes, and looks up the twins of a few new ones. Other loads compare with a sample of the stored keys, and look up the usual
 * spellings of a few new ones.
 *
 * Invariant: if a review may refuse the plan for a pair, the keys of the type are in its read set. Otherwise the read only
 * leads to a message, and is not worth a conflict.
 */
#ifndef ADAPTERS_LOAD_LOAD_RESPELLED_H
#define ADAPTERS_LOAD_LOAD_RESPELLED_H

#include "adapters/load/load_job.h"

/* The leader, once a plan has its outcome, and while the write's base has the load's schema. Sets job->respelled, if the
 * options ask for it. */
sluice_status load_find_respelled(load_job *job, co_write *write, sluice_error *err);

#endif
