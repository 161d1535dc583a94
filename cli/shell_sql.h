/*
 * The hint for SQL that the shell has taken for openCypher, because both languages have its first word or neither does.
 */
#ifndef CLI_SHELL_SQL_H
#define CLI_SHELL_SQL_H

/* After the statement has failed as openCypher: prints how to run it as SQL, if it looks like that. */
void cli_shell_hint_at_sql(const char *statement);

#endif
