/*
 * The parts of the configuration's parser. Parsing stops at the first fault.
 *
 * A reader of a member leaves its result unchanged if the member is absent, except that an absent flag is false.
 */
#ifndef HOST_BASE_CONFIG_PARSER_H
#define HOST_BASE_CONFIG_PARSER_H

#include "host/base/config.h"

typedef struct config_parser {
    const char *file;
    const char *folder;
    host_config *config;
    sluice_error *err;
} config_parser;

/* ---- config_values.c ---- */

sluice_status config_report(const config_parser *parser, const st_node *at, bool quotes_input, const char *fmt, ...)
    PF_PRINTF(4, 5);

/* Only a plain fault, whose text quotes no input, may become an error's public message. */
#define config_fault(parser, at, ...)       config_report(parser, at, true, __VA_ARGS__)
#define config_plain_fault(parser, at, ...) config_report(parser, at, false, __VA_ARGS__)

sluice_status config_expect(const config_parser *parser, const st_node *node, st_node_kind kind);
sluice_status config_expect_members(const config_parser *parser, const st_node *object, const char *const *names);
sluice_status config_read_number(const config_parser *parser, const st_node *object, const char *name, uint64_t least,
                                 uint64_t most, uint64_t *value);
sluice_status config_read_flag(const config_parser *parser, const st_node *object, const char *name, bool *value);
sluice_status config_read_u32(const config_parser *parser, const st_node *object, const char *name, uint32_t least,
                              uint32_t most, uint32_t *value);
sluice_status config_read_size(const config_parser *parser, const st_node *object, const char *name, uint64_t least,
                               uint64_t *value);
sluice_status config_read_duration(const config_parser *parser, const st_node *node, uint64_t *seconds);
sluice_status config_copy_text(const config_parser *parser, const char *text, char **ret_copy);
sluice_status config_read_path(const config_parser *parser, const st_node *node, char **ret_path);
sluice_status config_read_choice(const config_parser *parser, const st_node *object, const char *name,
                                 const char *const *choices, uint32_t count, uint32_t *value);
sluice_status config_require_text(const config_parser *parser, const st_node *object, const char *name,
                                  const st_node **ret_node);

/* ---- config_graphs.c ---- */

sluice_status config_read_acknowledge(const config_parser *parser, const st_node *object, host_acknowledge *value);
sluice_status config_read_tokens(const config_parser *parser, const st_node *object, bool of_operators,
                                 host_tokens *tokens);
sluice_status config_read_graphs(const config_parser *parser, const st_node *root);
void config_free_tokens(host_tokens *tokens);

/* ---- config_defaults.c ---- */

/* The members of a graph's settings that "defaults" can have too. */
#define CONFIG_INHERITABLE                                                                                             \
    "weight", "max_jobs", "queue", "memory", "quota", "deadline_seconds", "maintenance", "retention"

extern const host_graph_config config_built_in; /* for settings that are stated nowhere */
sluice_status config_read_inheritable(const config_parser *parser, const st_node *object, host_graph_config *graph);
sluice_status config_read_defaults(const config_parser *parser, const st_node *object, host_graph_config *defaults);

/* Sets the limits on connections that are still 0 (config_connections.c). */
void config_choose_connections(host_config *config, uint64_t descriptor_limit);

#endif
