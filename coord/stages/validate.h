/*
 * The last step of every plan: the validator (store/rules/rule_check.h), on the state that its delta would give.
 *
 * It adds what its verdict rests on to the read set, and the values that elements gain to the change sets
 * (coord/read_set/rule_reads.h). A dry run is validated as far as its adapter has made the edits.
 */
#ifndef COORD_STAGES_VALIDATE_H
#define COORD_STAGES_VALIDATE_H

#include "coord/stages/step.h"

/* Shares the schema that the plan's edits are made for. That saves reading delta.new_schema, which a dry run need not store. */
void co_write_set_schema(co_write *write, st_schema *schema);
/* The plan reads the head, and replaces entire tables to restore a committed state. So it is not validated. */
void co_write_restores(co_write *write);

/* For the state machine, with the status of the adapter's plan. It forgets what the two above were told. */
sluice_status co_write_validate(co_write *write, sluice_status planned, sluice_error *err);
/* For a plan step: validates the delta as it is now, unless that is done already. The edits that follow must violate nothing. */
sluice_status co_write_validate_early(co_write *write, sluice_error *err);

#endif
