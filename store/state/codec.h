/*
 * The parts that several documents share, as field tables (store/format/fields.h).
 */
#ifndef STORE_STATE_CODEC_H
#define STORE_STATE_CODEC_H

#include "store/format/canonical.h"
#include "store/format/fields.h"
#include "store/fragment/table_files.h"
#include "store/state/state.h"

extern const char *const st_run_use_names[ST_RUN_UNIQUE + 1];
extern const st_field st_dead_fields[];          /* st_dead_ref */
extern const st_field st_fragment_info_fields[]; /* st_fragment_info, without its flags */
extern const st_field st_run_info_fields[];      /* st_run_info */
extern const st_field st_run_use_fields[];       /* st_run_ref, without its file */
extern const st_field st_run_ref_fields[];
extern const st_field st_add_files_fields[]; /* the lenders, runs and index of an st_edit_add */
extern const st_field st_add_fields[];       /* st_edit_add */
extern const st_field st_edit_fields[];

/* The name of a file below tables/<id>/. */
#define ST_FIELD_FILE(type, member, ...) ST_FIELD_TEXT(type, member, __VA_ARGS__, .valid = st_is_object_name)
/* An st_dead_ref, or null. */
#define ST_FIELD_DEAD(type, member, name)                                                                              \
    ST_FIELD_OBJECT(type, member, st_dead_fields, name, .presence = ST_NULLABLE, ST_FLAG(type, member.present))

/* A copy of what an add says, runs and all. */
sluice_status st_add_copy(const st_edit_add *from, st_edit_add *ret_to, sluice_error *err);
void st_add_free(st_edit_add *add);

#endif
