/*
 * The tables of a query: each is a source (store/labels/source.h), opened when the query first names it.
 *
 * A schema may have thousands of names, so a database has no views at first. DuckDB asks for each table that it does not
 * know, and gets a call of scan(). Only a query that needs the catalog makes views, and its database is not kept.
 */
#ifndef OPS_SQL_NAMES_H
#define OPS_SQL_NAMES_H

#include "ops/sql/places.h"
#include "ops/sql/sql_text.h"

/* By its exact name at that place; USAGE if there is none. The session owns the table. */
sluice_status sql_open_table(sql_session *session, const char *name, sql_place place, sql_table **ret_table,
                             sluice_error *err);
/* By an identifier, whose case does not matter. NULL if there is none, or if two types differ only by case.
 * In an open graph, a label that is spelled exactly comes first. */
sluice_status sql_find_table(sql_session *session, const char *name, size_t length, sql_table **ret_table,
                             sluice_error *err);
sluice_status sql_describe_table(const sql_session *session, sql_table *table, sluice_error *err);
/* The name in SQL of a described table's column. It points into the source or `room`. */
const char *sql_column_name(const sql_table *table, uint32_t column, char room[SQL_NAME_BYTES]);
void sql_close_tables(sql_session *session);

void sql_add_names(sql_session *session);
/* Makes views of all types, and of an open graph's other labels, if the query may list tables, or has a name that DuckDB would
 * resolve without asking. */
sluice_status sql_add_views(sql_session *session, const char *text, sluice_error *err);

#endif
