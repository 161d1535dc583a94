/*
 * Shared by the files that match the rows of a load by label with elements (by_label.h).
 */
#ifndef OPS_IMPORT_LABEL_MATCH_H
#define OPS_IMPORT_LABEL_MATCH_H

#include "ops/import/by_label.h"

/* label_match.c */
sluice_status lab_set_text(pf_buffer *buffer, const void *text, size_t length, sluice_error *err);
sluice_status lab_set_id(pf_buffer *key, uint64_t id, sluice_error *err);
/* Sets job->key for the next two. The tag is a rule's digest, a table, or a hash of the input's name. */
sluice_status lab_seek(lab_pass *pass, uint64_t tag, st_datum value, sluice_error *err);
sluice_status lab_remember(lab_pass *pass, const lab_element *element, sluice_error *err);
sluice_status lab_recall(lab_pass *pass, lab_element *element, sluice_error *err);
sluice_status lab_read_element(lab_pass *pass, st_element row, lab_element *element, sluice_error *err);
/* Empty for a null, and for the column -1. */
sluice_status lab_read_text(st_element row, int column, pf_buffer *text, sluice_error *err);
/* pass->value is empty if the row lacks a property. */
sluice_status lab_read_unique(lab_pass *pass, const st_rule *rule, sluice_error *err);
/* Calls `has` with each reading in pass->value. The row keeps the one that finds an element, or else the first. */
typedef sluice_status lab_reading_fn(void *context, const st_rule *rule, bool *ret_found, sluice_error *err);
sluice_status lab_try_readings(lab_pass *pass, const st_rule *rule, lab_reading_fn *has, void *context,
                               sluice_error *err);
sluice_status lab_finish_row(lab_pass *pass, sluice_error *err);
sluice_status lab_refuse_missing(lab_pass *pass, sluice_error *err);
sluice_status lab_refuse_taken(lab_pass *pass, sluice_error *err);
sluice_status lab_make_key(lab_pass *pass, const st_type_def *type, sluice_error *err);
sluice_status lab_find_end(lab_pass *pass, lab_role end, sluice_error *err);

/* label_edges.c */
sluice_status lab_list_edges(lab_pass *pass, sluice_error *err);

/* label_stored.c */
sluice_status lab_put_place(lab_pass *pass, st_element row, sluice_error *err);      /* under job->key */
sluice_status lab_get_place(lab_pass *pass, st_element *ret_row, sluice_error *err); /* which may be none */
/* The element may be none. */
sluice_status lab_keep_stored(lab_pass *pass, st_element element, sluice_error *err);
/* The same for a group of elements, any of which the row may repeat. `likely` is the one at the row's position. */
typedef sluice_status lab_group_fn(lab_pass *pass, lab_row_fn *each, void *context, sluice_error *err);
sluice_status lab_keep_among(lab_pass *pass, uint64_t group, lab_group_fn *list, st_element likely, sluice_error *err);
/* Gives the row the stored unique value that a scan writes as its cells, if there is one. */
sluice_status lab_keep_unique(lab_pass *pass, const st_rule *rule, bool *ret_kept, sluice_error *err);

#endif
