/*
 * Patterns of paths, for directories and object stores alike. These functions look only at the text, and any thread may
 * call them.
 *
 * Slashes separate a pattern's components. A component matches one name, with "*", "?" and "[...]" as in the shell and
 * by UTF-8 characters. No wildcard matches a leading dot. A backslash quotes the next character. Where names ignore
 * case, so do the ASCII letters of a pattern. The component "**", unless it is the last, matches any number of
 * directories.
 */
#ifndef PLATFORM_FILES_PATTERN_H
#define PLATFORM_FILES_PATTERN_H

#define PF_WILDCARDS "*?["

/* Each of these looks at the first component of its arguments. */
bool pf_pattern_matches(const char *pattern, const char *name);
bool pf_pattern_recurses(const char *pattern);
const char *pf_pattern_rest(const char *pattern); /* after it and its slashes */

/* A directory that is an input stands for its entries, except for these: the names that start with a dot, and those that start with an
 * underscore and are not named like a table or a partition. Hadoop and its kin keep their markers and unfinished work under the latter. */
bool pf_name_is_hidden(const char *name);

#endif
