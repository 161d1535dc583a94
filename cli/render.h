/*
 * Result documents as text for people, the same whether they come from this process or from a host.
 *
 * A template is text with placeholders, which nest. Templates are constants of the program; values are never
 * expanded, and their control characters are made visible.
 *
 *   {commit.id}         a member; nothing if it is null or absent. {.} is the value itself, {@} its name
 *   {$dry-run}          a field of the request
 *   {bytes:size}        also :json, and :1 or :2 for decimal places
 *   {repeated?yes|no}   false, 0, null, "", an empty list and an absent member choose the second part (optional)
 *   {rows=1?row|rows}   compares the text
 *   {types*{type}|, }   the first part for each element or member, the second between them
 */
#ifndef CLI_RENDER_H
#define CLI_RENDER_H

#include "cli/output.h"
#include "ops/table.h"

sluice_status cli_render(cli_run *run, const char *template, const st_node *document, sluice_error *err);
/* Adds a row to run->table, after the header if it is the first. `document` NULL: only the header. */
sluice_status cli_render_row(cli_run *run, const cli_column *columns, const st_node *document, sluice_error *err);
sluice_status cli_end_table(cli_run *run, sluice_error *err); /* if one is open */
/* A complete table of `first` and its siblings. */
sluice_status cli_render_table(cli_run *run, const cli_column *columns, const st_node *first, sluice_error *err);

/* Points the receivers of run->call at the terminal. */
void cli_render_begin(cli_run *run);
sluice_status cli_render_end(cli_run *run, sluice_error *err); /* after success */

#define CLI_REPEATED "{repeated?done before: }"
#define CLI_COMMIT                                                                                                     \
    "commit {commit.id}, generation {commit.generation} of {commit.branch}{restarts?, {restarts} "                     \
    "restart{restarts=1?|s}}"
#define CLI_CHANGES "inserted {inserted}, updated {updated}, deleted {deleted}"
#define CLI_DISPUTES                                                                                                   \
    "{by_property*property {property}: {conflicts} conflict{conflicts=1?|s}"                                           \
    "{flag?; to settle {conflicts=1?it|them}, pass {flag}{rules*={.}| or }}\n}"
#define CLI_CONFLICTS(target, source)                                                                                  \
    "{conflicts*conflict {kind}: {type}{key_text? {key_text}}{property?, property {property}}: {text}\n"               \
    "{values?  values: base {values.base:json}, ours {values.ours:json}, theirs {values.theirs:json}\n}"               \
    "{ours?  ours:   commit {ours} of " target "\n}"                                                                   \
    "{theirs?  theirs: commit {theirs} of " source "\n}}" CLI_DISPUTES
#define CLI_SETTLED "{settled?rules settled {settled} value{settled=1?|s}\n}"

#endif
