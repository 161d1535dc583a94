/*
 * The gateway processes, as the supervisor sees them (host/api/server.h, host/bolt/server.h).
 *
 * The supervisor keeps the listening socket, so connections wait while a dead gateway is replaced. Only the gateway
 * reads the TLS key: runners are copies of the supervisor. A reload starts the new gateway before it stops the old one,
 * which finishes its requests.
 */
#include "host/api/server.h"
#include "host/bolt/server.h"
#include "host/control/control.h"
#include "host/copier/follow.h"
#include "host/scheduler/scheduler.h"
#include <string.h>

#define START_MS   10000
#define RESTART_NS INT64_C(1000000000) /* between two starts */
#define LEAVE_MS   2000                /* for the last responses */

static const struct {
    const char *title, *serving, *died, *not_started; /* the last three are events of the log */
    sluice_status (*start)(const host_api_config *, const char *, int, api_shared *, sluice_error *);
    void (*serve)(void);
} protocols[] = {[HOST_HTTP] = {"the HTTP API", "api-serving", "api-died", "api-not-started", api_start, api_serve},
                 [HOST_BOLT] = {"Bolt", "bolt-serving", "bolt-died", "bolt-not-started", bolt_start, bolt_serve}};

static host_api_config *config_of(host_server *host, host_protocol protocol)
{
    return protocol == HOST_BOLT ? &host->config.bolt : &host->config.api;
}

[[noreturn]] static void become_gateway(host_server *host, host_protocol protocol, const host_api_config *api,
                                        int listener, int channel)
{
    const int keep[] = {listener, channel};
    sluice_error error = {0};
    size_t done = 0;
    host_regions_leave(host, NULL, false);
    pf_close_other_descriptors(keep, 2);
    pf_forbid_core();
    sluice_status status =
        protocols[protocol].start(api, host->config.socket, listener, host->gateways[protocol].shared.address, &error);
    if (pf_socket_send(channel, &error, sizeof error, NULL, 0, &done, NULL) != SLUICE_OK || status != SLUICE_OK)
        pf_leave(1);
    pf_descriptor_close(&channel);
    protocols[protocol].serve();
    pf_leave(0);
}

/* The child sends one sluice_error, with the code OK once it serves. */
static sluice_status await_start(host_protocol protocol, int channel, sluice_error *err)
{
    sluice_error error;
    size_t got = 0;
    bool again = false;
    PF_TRY(pf_socket_bound(channel, START_MS, err));
    for (size_t have = 0; have < sizeof error; have += got) {
        PF_TRY(pf_pipe_read(channel, (char *)&error + have, sizeof error - have, &got, &again, err));
        if (got == 0)
            return pf_fail(err, SLUICE_IO, "the process of %s did not start", protocols[protocol].title);
    }
    if (error.code != SLUICE_OK)
        *err = error;
    return error.code;
}

static void reap(host_server *host, pf_child *child, int64_t patience_ms)
{
    bool ended = false;
    int status = 0;
    if (child->pid == 0)
        return;
    pf_watch_forget(host->watch, child);
    if (pf_child_wait(child, pf_deadline_in_ms(patience_ms), &ended, &status, NULL) != SLUICE_OK || !ended) {
        pf_child_kill(child);
        (void)pf_child_wait(child, PF_FOREVER, &ended, &status, NULL);
    }
    *child = (pf_child){0};
}

static void retire(const host_gateway *gateway)
{
    if (gateway->children[gateway->current].pid != 0)
        pf_child_interrupt(&gateway->children[gateway->current]);
}

/* All zero for a file that is absent or no regular one. */
static void identify_tls(const host_api_config *api, pf_input_identity ret_tls[2])
{
    for (unsigned i = 0; i < 2; i++) {
        pf_input *input = NULL;
        if (!api->key || pf_input_open(i ? api->key : api->certificate, &input, NULL) != SLUICE_OK ||
            pf_input_identify(input, &ret_tls[i], NULL) != SLUICE_OK)
            ret_tls[i] = (pf_input_identity){0};
        pf_input_close(input);
    }
}

static sluice_status start(host_server *host, host_protocol protocol, const host_api_config *api, int listener,
                           sluice_error *err)
{
    host_gateway *gateway = &host->gateways[protocol];
    pf_input_identity tls[2];
    uint32_t number = (gateway->current + 1) % HOST_GATEWAYS;
    for (uint32_t i = 0; i < HOST_GATEWAYS; i++)
        number = gateway->children[i].pid == 0 ? i : number;
    pf_child *child = &gateway->children[number];
    int channel[2] = {-1, -1};
    bool in_child = false;
    sluice_status status;
    reap(host, child, 0);
    gateway->started_ns = pf_monotonic_ns();
    identify_tls(api, tls);
    PF_TRY(pf_socket_pair(channel, err));
    PF_GOTO(status, done, pf_fork(child, &in_child, err));
    if (in_child)
        become_gateway(host, protocol, api, listener, channel[0]);
    pf_descriptor_close(&channel[0]);
    PF_GOTO(status, done, await_start(protocol, channel[1], err));
    PF_GOTO(status, done,
            pf_watch_child(host->watch, child, HOST_TAG(HOST_TAG_GATEWAY, protocol * HOST_GATEWAYS + number), err));
    if (number != gateway->current)
        retire(gateway);
    gateway->current = number;
    memcpy(gateway->tls, tls, sizeof tls);
    host_log("info", protocols[protocol].serving, "pid=%d tls=%d", (int)child->pid, api->key != NULL);
done:
    if (status != SLUICE_OK)
        reap(host, child, 0);
    pf_descriptor_close(&channel[0]);
    pf_descriptor_close(&channel[1]);
    return status;
}

/* A replacement closes the connections that clients keep in their pools, so it needs a reason. */
static bool is_same(const host_gateway *gateway, const host_api_config *old, const host_api_config *api)
{
    pf_input_identity tls[2];
    identify_tls(api, tls);
    const bool same_tls =
        api->key ? tls[0].size && tls[1].size && memcmp(tls, gateway->tls, sizeof tls) == 0 : !old->key;
    return same_tls && api->max_body == old->max_body && api->max_statement == old->max_statement &&
           api->connections == old->connections && api->idle_seconds == old->idle_seconds &&
           strcmp(api->server_agent, old->server_agent) == 0 && strcmp(api->advertise, old->advertise) == 0 &&
           strcmp(api->peers, old->peers) == 0 && api->as_neo4j == old->as_neo4j && api->neo4j_ids == old->neo4j_ids &&
           api->has_idle_seconds == old->has_idle_seconds && api->manage_databases == old->manage_databases &&
           strcmp(api->origins ? api->origins : "", old->origins ? old->origins : "") == 0;
}

static sluice_status replace(host_server *host, host_protocol protocol, const host_api_config *api, sluice_error *err)
{
    host_gateway *gateway = &host->gateways[protocol];
    const host_api_config *old = config_of(host, protocol);
    int listener = -1;
    if (old->listen && strcmp(old->listen, api->listen) == 0)
        return is_same(gateway, old, api) ? SLUICE_OK : start(host, protocol, api, gateway->listener, err);
    sluice_status status = host_listen(host, api->listen, true, 0, &listener, err);
    if (status != SLUICE_OK) {
        pf_hint(err, "check \"listen\", the address of %s", protocols[protocol].title);
        return status;
    }
    status = start(host, protocol, api, listener, err);
    pf_descriptor_close(status == SLUICE_OK ? &gateway->listener : &listener);
    if (status == SLUICE_OK)
        gateway->listener = listener;
    return status;
}

static void stop(host_gateway *gateway)
{
    if (gateway->listener >= 0)
        retire(gateway);
    pf_descriptor_close(&gateway->listener);
}

void host_gateway_publish(const host_server *host)
{
    const int64_t now = pf_monotonic_ns();
    for (unsigned protocol = 0; protocol < HOST_PROTOCOLS; protocol++) {
        api_shared *shared = host->gateways[protocol].shared.address;
        if (!shared)
            continue;
        shared->may_fail_over = host->config.backup.lag_ms > 0 || host->role != HOST_PRIMARY;
        shared->role = host_visible_role(host);
        shared->readers = host->readers;
        host_follow_post_term(host, &shared->notice);
        shared->term = host->term;
        shared->turn_ns = now;
    }
}

sluice_status host_gateway_apply(host_server *host, host_protocol protocol, host_api_config *api, sluice_error *err)
{
    host_gateway *gateway = &host->gateways[protocol];
    host_api_config *own = config_of(host, protocol), old = *own;
    sluice_status status = SLUICE_OK;
    if (!gateway->shared.address) {
        PF_TRY(pf_shared_memory_make(sizeof(api_shared), &gateway->shared, err));
        pf_descriptor_close(&gateway->shared.fd); /* gateways inherit the mapping */
    }
    api_shared *shared = gateway->shared.address;
    shared->log_json = host->config.log_json;
    shared->access_log = api->access_log;
    host_gateway_publish(host);
    if (api->listen)
        status = replace(host, protocol, api, err);
    else
        stop(gateway);
    if (status == SLUICE_OK) {
        *own = *api;
        *api = old;
    } else {
        own->operators = api->operators;
        own->requests_per_second = api->requests_per_second;
        api->operators = old.operators;
    }
    return status;
}

void host_gateway_ended(host_server *host, uint32_t number)
{
    host_gateway *gateway = &host->gateways[number / HOST_GATEWAYS];
    reap(host, &gateway->children[number % HOST_GATEWAYS], LEAVE_MS);
    if (number % HOST_GATEWAYS == gateway->current && gateway->listener >= 0)
        host_log("warn", protocols[number / HOST_GATEWAYS].died, "restarts=true");
}

void host_gateway_tick(host_server *host, int64_t now)
{
    for (host_protocol protocol = HOST_HTTP; protocol < HOST_PROTOCOLS; protocol++) {
        const host_gateway *gateway = &host->gateways[protocol];
        sluice_error error = {0};
        if (gateway->listener >= 0 && gateway->children[gateway->current].pid == 0 &&
            now - gateway->started_ns >= RESTART_NS &&
            start(host, protocol, config_of(host, protocol), gateway->listener, &error) != SLUICE_OK)
            host_log("error", protocols[protocol].not_started, "code=%s", sluice_status_name(error.code));
    }
}

void host_gateway_stop(host_server *host)
{
    for (unsigned protocol = 0; protocol < HOST_PROTOCOLS; protocol++)
        stop(&host->gateways[protocol]);
}

void host_gateway_close(host_server *host, bool at_once)
{
    host_gateway_stop(host);
    for (host_gateway *gateway = host->gateways; gateway < host->gateways + HOST_PROTOCOLS; gateway++) {
        for (uint32_t i = 0; i < HOST_GATEWAYS; i++)
            reap(host, &gateway->children[i], at_once ? 0 : LEAVE_MS);
        if (gateway->shared.address)
            pf_shared_memory_free(&gateway->shared);
    }
}
