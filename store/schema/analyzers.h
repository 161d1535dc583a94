/*
 * The names of analyzers: the option `language` of a text index. They are stored, so the list does not depend on the
 * libraries that are installed. store/index/analyzer.h implements them.
 */
#ifndef STORE_SCHEMA_ANALYZERS_H
#define STORE_SCHEMA_ANALYZERS_H

#define ST_FOLDING "-folding" /* the suffix of those that remove accents */

extern const char *const st_analyzer_names[];      /* the default first; NULL ends them */
extern const char *const st_analyzer_aliases[][2]; /* Neo4j's name, and the nearest of those; NULL ends them */

/* The entry of st_analyzer_names for a name or an alias, or NULL. Options are compared by that address. */
const char *st_analyzer_find(const char *name);
/* `option` is that of an index of any kind. */
bool st_analyzer_needs_format_5(const char *option);

#endif
