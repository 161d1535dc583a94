/*
 * token: a new bearer token for the HTTP API, and its entry for the host's configuration. Nothing is stored.
 */
#include "cli/command.h"
#include "cli/output.h"
#include "host/access/access.h"
#include "ops/document.h"
#include <string.h>

enum { TOKEN_ROLE, TOKEN_OPTIONS };
static const op_field token_options[TOKEN_OPTIONS] = {
    [TOKEN_ROLE] = {"role", 0, OP_CHOICE, "read|write|admin|operator", "what the token may do (default: read)", 0},
};

static sluice_status run_token(cli_run *run, sluice_error *err)
{
    const char *name = run->arguments.operands[0], *role = host_role_names[cli_option_value(run, TOKEN_ROLE)->number];
    char secret[HOST_SECRET_BYTES], hex[PF_SHA256_TEXT];
    cli_json document;
    if (!host_token_name_is_valid(name, strlen(name)))
        return pf_fail(err, SLUICE_INVALID_NAME, "a token's name has 1 to %u letters, digits, spaces and - _ . @",
                       HOST_ACTOR_BYTES - 1);
    host_token_make(secret, hex);
    if (!run->arguments.json)
        return cli_print(run, err,
                         "token: %s\nentry: {\"name\": \"%s\", \"role\": \"%s\", \"sha256\": \"%s\"}\n"
                         "Give the token to its user. Add the entry to \"tokens\" of %s, and send the host SIGHUP.\n",
                         secret, name, role, hex, strcmp(role, "operator") == 0 ? "\"api\"" : "the graph");
    cli_json_begin(&document);
    st_json_object(&document.json);
    op_put_text(&document.json, "token", secret);
    op_put_object(&document.json, "entry");
    op_put_text(&document.json, "name", name);
    op_put_text(&document.json, "role", role);
    op_put_text(&document.json, "sha256", hex);
    st_json_object_end(&document.json);
    st_json_object_end(&document.json);
    return cli_json_end(run, &document, err);
}

const cli_command cli_token = {.name = "token",
                               .operands = "NAME",
                               .summary = "Create a bearer token for a host's HTTP API.",
                               .options = token_options,
                               .option_count = TOKEN_OPTIONS,
                               .least = 1,
                               .most = 1,
                               .run = run_token};
