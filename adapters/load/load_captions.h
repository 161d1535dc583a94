/*
 * Names for the rows that a load refuses, where their keys are generated. Nobody knows a node by its `_id`, or a relationship by
 * the name of a shared type. So a message shows a pattern instead, such as (:Airport {code: "AUS"}).
 *
 * A caption costs some reads of the base. Only a load that fails makes any: a skipped row is reported with its record.
 */
#ifndef ADAPTERS_LOAD_LOAD_CAPTIONS_H
#define ADAPTERS_LOAD_LOAD_CAPTIONS_H

#include "adapters/load/load_checks.h"
#include "store/labels/element_text.h"

#define LOAD_CAPTION_ROOM 280u /* a longer caption is truncated, so that two fit the text of a fault */

/* Are the edges of this type better known by their captions than by the keys of their endpoints? */
bool load_edges_have_captions(const st_schema *schema, const st_type_def *type);
/* Of a node or such an edge in the plan's base. */
sluice_status load_caption_stored(const load_job *job, st_element row, char ret_caption[LOAD_CAPTION_ROOM],
                                  sluice_error *err);
/* Of the element that a probe has refused, or of the endpoint that it checks: "node (:P {id: 1})", or else "the node". It is empty
 * if the key as the input gives it serves as well. */
sluice_status load_caption_refused(const load_job *job, const wk_event *event, char ret_caption[LOAD_CAPTION_ROOM],
                                   sluice_error *err);

#endif
