/*
 * The gateway process, as the supervisor sees it (host/api/server.h).
 *
 * The supervisor keeps the listening socket, so connections wait while a dead gateway is replaced. Only the gateway
 * reads the TLS key: runners are copies of the supervisor. A reload starts the new gateway before it stops the old one,
 * which finishes its requests.
 */
#include "host/api/gateway.h"
#include "host/api/server.h"
#include "host/scheduler/scheduler.h"
#include <string.h>

#define START_MS   10000
#define RESTART_NS INT64_C(1000000000) /* between two starts */
#define LEAVE_MS   2000                /* for the last responses */

static _Noreturn void become_gateway(host_server *host, const host_api_config *api, int listener, int channel)
{
    const int keep[] = {listener, channel};
    sluice_error error = {0};
    size_t done = 0;
    host_regions_leave(host, NULL, false);
    pf_close_other_descriptors(keep, 2);
    pf_forbid_core();
    sluice_status status = api_start(api, host->config.socket, listener, host->gateway.shared.address, &error);
    if (pf_socket_send(channel, &error, sizeof error, NULL, 0, &done, NULL) != SLUICE_OK || status != SLUICE_OK)
        pf_leave(1);
    pf_descriptor_close(&channel);
    api_serve();
    pf_leave(0);
}

/* The child sends one sluice_error, with the code OK once it serves. */
static sluice_status await_start(int channel, sluice_error *err)
{
    sluice_error error;
    size_t got = 0;
    bool again = false;
    PF_TRY(pf_socket_bound(channel, START_MS, err));
    for (size_t have = 0; have < sizeof error; have += got) {
        PF_TRY(pf_pipe_read(channel, (char *)&error + have, sizeof error - have, &got, &again, err));
        if (got == 0)
            return pf_fail(err, SLUICE_IO, "the process of the HTTP API did not start");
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

static sluice_status start(host_server *host, const host_api_config *api, int listener, sluice_error *err)
{
    host_gateway *gateway = &host->gateway;
    uint32_t number = (gateway->current + 1) % HOST_GATEWAYS;
    for (uint32_t i = 0; i < HOST_GATEWAYS; i++)
        number = gateway->children[i].pid == 0 ? i : number;
    pf_child *child = &gateway->children[number];
    int channel[2] = {-1, -1};
    bool in_child = false;
    sluice_status status;
    reap(host, child, 0);
    gateway->started_ns = pf_monotonic_ns();
    PF_TRY(pf_socket_pair(channel, err));
    PF_GOTO(status, done, pf_fork(child, &in_child, err));
    if (in_child)
        become_gateway(host, api, listener, channel[0]);
    pf_descriptor_close(&channel[0]);
    PF_GOTO(status, done, await_start(channel[1], err));
    PF_GOTO(status, done, pf_watch_child(host->watch, child, HOST_TAG(HOST_TAG_GATEWAY, number), err));
    if (number != gateway->current)
        retire(gateway);
    gateway->current = number;
    host_log("info", "api-serving", "pid=%d tls=%d", (int)child->pid, api->key != NULL);
done:
    if (status != SLUICE_OK)
        reap(host, child, 0);
    pf_descriptor_close(&channel[0]);
    pf_descriptor_close(&channel[1]);
    return status;
}

static sluice_status replace(host_server *host, const host_api_config *api, sluice_error *err)
{
    const host_api_config *old = &host->config.api;
    int listener = -1;
    if (old->listen && strcmp(old->listen, api->listen) == 0) {
        bool same = !api->key && !old->key && /* a certificate may have been renewed in place */
                    api->max_body == old->max_body && api->connections == old->connections &&
                    api->idle_seconds == old->idle_seconds &&
                    strcmp(api->origins ? api->origins : "", old->origins ? old->origins : "") == 0;
        return same ? SLUICE_OK : start(host, api, host->gateway.listener, err);
    }
    PF_TRY(host_listen(host, api->listen, true, 0, &listener, err));
    sluice_status status = start(host, api, listener, err);
    pf_descriptor_close(status == SLUICE_OK ? &host->gateway.listener : &listener);
    if (status == SLUICE_OK)
        host->gateway.listener = listener;
    return status;
}

sluice_status host_gateway_apply(host_server *host, host_api_config *api, sluice_error *err)
{
    host_api_config old = host->config.api;
    sluice_status status = SLUICE_OK;
    if (!host->gateway.shared.address) {
        PF_TRY(pf_shared_memory_make(sizeof(api_shared), &host->gateway.shared, err));
        pf_descriptor_close(&host->gateway.shared.fd); /* gateways inherit the mapping */
    }
    api_shared *shared = host->gateway.shared.address;
    shared->log_json = host->config.log_json;
    shared->access_log = api->access_log;
    if (api->listen)
        status = replace(host, api, err);
    else
        host_gateway_stop(host);
    if (status == SLUICE_OK) {
        host->config.api = *api;
        *api = old;
    } else {
        host->config.api.operators = api->operators;
        host->config.api.requests_per_second = api->requests_per_second;
        api->operators = old.operators;
    }
    return status;
}

void host_gateway_ended(host_server *host, uint32_t number)
{
    reap(host, &host->gateway.children[number], LEAVE_MS);
    if (number == host->gateway.current && host->gateway.listener >= 0)
        host_log("warn", "api-died", "restarts=true");
}

void host_gateway_tick(host_server *host, int64_t now)
{
    const host_gateway *gateway = &host->gateway;
    sluice_error error = {0};
    if (gateway->listener >= 0 && gateway->children[gateway->current].pid == 0 &&
        now - gateway->started_ns >= RESTART_NS &&
        start(host, &host->config.api, gateway->listener, &error) != SLUICE_OK)
        host_log("error", "api-not-started", "code=%s", sluice_status_name(error.code));
}

void host_gateway_stop(host_server *host)
{
    if (host->gateway.listener >= 0)
        retire(&host->gateway);
    pf_descriptor_close(&host->gateway.listener);
}

void host_gateway_close(host_server *host)
{
    host_gateway_stop(host);
    for (uint32_t i = 0; i < HOST_GATEWAYS; i++)
        reap(host, &host->gateway.children[i], host->over ? 0 : LEAVE_MS);
    if (host->gateway.shared.address)
        pf_shared_memory_free(&host->gateway.shared);
}
