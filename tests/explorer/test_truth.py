"""The explorer and the status page show nothing old as current, and one Run is one write that Stop cancels."""

import json
import signal

from browser import CONTROL
from exploring import PageTest, entry
from relay import Relay
from support.ports import free_port
from support.program import main
from support.s3 import shared_server, without_aws

PEOPLE = "CREATE (:P {name: 'Ann', age: 67, born: date('1959-01-31'), days: [date('1959-01-31')]}), (:P {name: 'Bo'})"
AGE = "MATCH (p:P {name: 'Ann'}) RETURN p.age"
BIRTHDAY = "MATCH (p:P {name: 'Ann'}) SET p.age = p.age + 1 RETURN p.age"
ENDLESS = "UNWIND range(1, 99999) AS a UNWIND range(1, 99999) AS b WITH max(a * b) AS m "
ENDLESS_WRITE = ENDLESS + "MATCH (p:P) DETACH DELETE p"
LATE_ERROR = "UNWIND range(1, {0}) AS i RETURN 1 / ({0} - i), '{1}'"
OF_A_RESULT = "#table td, #exports, #more-rows, #drawn"


class Truth(PageTest):
    def make_graph(self, path="G"):
        self.command("init", path, "--open")
        self.command("query", path, PEOPLE)
        self.graph = path

    def serve_graph(self, **host):
        graph = {"path": self.graph, "name": "G", "tokens": [entry("G-admin", "admin")]}
        self.configure(graph, api={"listen": f"127.0.0.1:{self.port}"}, **host)
        self.serve()

    def start_relay(self, port):
        self.relay = Relay(port)
        self.addCleanup(self.relay.close)
        self.origins.append(self.relay.origin)

    def sign_in(self, link, token="G-admin"):
        page = self.browser
        page.open(link)
        page.type("#login-token", token)
        page.press("Enter")
        page.until("all('#types h3, #login-error').length")
        page.settle()

    def age(self):
        return self.command("query", self.graph, AGE)[0]["p.age"]

    def write_states(self):
        """Of the jobs of the last write; for one that has failed, its code."""
        jobs = self.ok("GET", "jobs").document["jobs"]
        return [job.get("code", job["state"]) for job in jobs if job["operation_id"] == self.relay.keys[-1]]

    def start_write(self, text):
        sent = len(self.relay.keys)
        self.run_statement(text, settles=False)
        self.until("the write is sent", lambda: len(self.relay.keys) > sent)

    def chosen(self):
        return self.browser.evaluate("all('#branch, #commit').map((menu) => menu.selectedOptions[0].text)")

    def test_the_explorer_of_a_host(self):
        self.make_graph()
        self.command("branch", "create", "G", "draft")
        self.serve_graph()
        self.start_relay(self.port)
        self.sign_in(self.relay.origin + "/v1/ui/?first#graph=G", "“G-admin”")
        self.assertIn("curly quote", self.browser.text("#login-error"))
        self.sign_in(self.relay.origin + "/v1/ui/#graph=G")
        for step in (self.drop_old_results, self.lose_the_server, self.keep_the_place, self.show_whole_values,
                     self.report_late_errors, self.write_once, self.stop_writes, self.lose_replies,
                     self.report_all_writes, self.show_all_changes):
            step(self.browser)

    def drop_old_results(self, page):
        self.run_statement(AGE)
        self.assertEqual(page.texts("#table td, #outdated, #csv"), ["67", "CSV"])
        page.click("#tab-changes")
        self.assertEqual(page.texts("#exports, #status"), [""])
        page.click("#tab-table")
        page.type("#statement", AGE + " + 1")
        self.assertEqual(page.texts("#table td, #outdated, #csv"), ["67", "old result: the statement has changed"])
        page.shoot("old-result")
        page.type("#statement", AGE)
        self.assertEqual(json.loads(self.download("rows.json")), [{"p.age": 67}])
        self.run_statement("RETURN (")
        page.click("#refresh")  # which does not bring the earlier statement back
        self.assertEqual(page.texts(OF_A_RESULT), [])
        self.run_statement(AGE)
        self.run_statement(ENDLESS + "RETURN m", settles=False)
        page.press("Escape")
        self.assertEqual(page.texts(OF_A_RESULT + ", #status"), ["Stopped."])

    def lose_the_server(self, page):
        self.run_statement(AGE)
        self.relay.inject("hold", to_all=True)
        self.run_statement("RETURN 1", settles=False)
        self.assertEqual(page.texts(OF_A_RESULT + ", #status, #stop"), ["Running…", "Stop"])
        self.relay.mend()
        page.settle()
        for act in (lambda: page.choose("#branch", "draft"), lambda: page.click("#refresh"),
                    lambda: page.click("#run")):
            self.search("Ann")
            self.relay.inject("refuse", to_all=True)
            act()
            self.assertEqual((page.texts(OF_A_RESULT + ", .item"), self.chosen()), ([], ["draft", "latest (unknown)"]))
            page.shoot("no-server")
            page.click("#tab-changes")
            self.assertEqual((page.text("#difference"), "502" in page.text("#error")), ("", True))
            self.relay.mend()
            page.click("#run")
            self.assertEqual((self.rows(), page.text("#error")), ([["1"]], ""))

    def keep_the_place(self, page):
        page.choose("#commit", "2 · ")
        place = self.chosen()
        self.assertRegex(place[1], r"\d\d:\d\d UTC$")
        page.open(self.relay.origin + "/v1/ui/")
        self.assertEqual(self.chosen(), place)
        page.choose("#branch", "main")

    def show_whole_values(self, page):
        long = "é" * 30000 + "end"
        self.run_statement(f"""RETURN '', '""', ' ', 'null', null, '{long}' AS long""")
        self.assertEqual(self.rows()[0][:5], ['""', r'"\"\""', '" "', '"null"', "null"])
        page.click("#table button", "Show all")
        self.assertEqual(page.text("#details .whole"), long)
        self.run_statement("SELECT 1,\n nope FROM P")
        self.assertEqual(page.text("#error pre"), "LINE 2:  nope FROM P\n         ^^^^")
        page.shoot("sql-error")

    def report_late_errors(self, page, rows=400):
        self.run_statement(LATE_ERROR.format(rows, "x" * 1000))
        self.assertRegex(page.text("#error"), "(?i)by zero")
        self.assertEqual(page.texts(OF_A_RESULT), [])
        self.run_statement(LATE_ERROR.format(4000, "x" * 1000))  # too late for the first rows
        page.click("#csv")
        self.assertRegex(page.text("#error"), "(?i)by zero")
        self.assertEqual(page.texts(OF_A_RESULT), [])

    def write_once(self, page):
        page.click("#writes")
        page.type("#statement", BIRTHDAY)
        for count in (1, 2):  # the write ends between the clicks
            page.click("#run", count=count)
        self.assertRegex(page.text("#status"), r"^1 row · properties set: 1 · committed as commit 3 · ")
        page.press("e")
        page.press("Enter", CONTROL, held=True)
        self.assertEqual(self.age(), 68)
        self.relay.inject("hold")
        self.start_write(BIRTHDAY)
        page.press("Enter", CONTROL, settles=False)
        for control in ("#run", "#refresh"):
            page.click(control, settles=False)
        self.assertEqual(page.text("#status"), "Writing…")
        self.relay.mend()
        page.settle()
        page.click("#refresh")
        self.assertEqual((self.rows(), self.age(), len(set(self.relay.keys))), ([["69"]], 69, 2))

    def stop_writes(self, page):
        for fault in ("", "leave", "hold"):  # with "hold", Stop overtakes the write
            self.relay.inject(fault)
            self.start_write(ENDLESS_WRITE)
            if fault != "hold":
                self.until("the write runs", lambda: "running" in self.write_states())
            page.click("#stop", settles=False)
            self.relay.mend()
            page.settle()
            self.assertEqual(page.texts("#status, #error, #unsettled"), ["Stopped. Nothing was written."], fault)
            self.assertEqual((set(self.write_states()), self.age()), ({"CANCELLED"}, 69))
        self.relay.inject("refuse")
        self.run_statement(ENDLESS_WRITE)  # of which the cancelled jobs of earlier runs say nothing
        self.assertEqual(page.text("#status"), "The write may have committed.")
        page.click("#unsettled button", "Dismiss")
        self.relay.inject("delay")
        self.start_write("CREATE (:Late)")
        self.until("the write has committed", lambda: self.write_states() == ["done"])
        page.click("#stop", settles=False)
        self.relay.mend()
        page.settle()
        self.assertIn("committed as commit 5 · Stop came too late", page.text("#status"))

    def lose_replies(self, page):
        self.relay.inject("lose")
        self.run_statement(BIRTHDAY)
        self.assertEqual((self.rows(), self.age(), page.texts("#error, #unsettled")), ([["70"]], 70, []))
        self.assertIn("rows updated: 1 · committed as commit 6", page.text("#status"))
        for fault, control, age in (("die", "#unsettled button", 71), ("die", "#run", 72), ("refuse", "#run", 73)):
            self.relay.inject(fault)
            self.run_statement(BIRTHDAY)
            self.assertEqual(page.texts(OF_A_RESULT + ", #status"), ["The write may have committed."])
            page.shoot("lost-reply")
            self.relay.mend()
            page.click("#refresh")
            self.assertIn(self.relay.keys[-1], page.text("#unsettled"))
            page.click(control)
            self.assertEqual((self.rows(), self.age(), page.texts("#error, #unsettled")), ([[str(age)]], age, []))
        self.relay.inject("hold")
        self.start_write("MATCH (p:Nobody) DELETE p")
        page.click("#stop", settles=False)
        page.click("#stop", "Stop waiting")
        self.assertIn("may have committed", page.text("#unsettled"))
        self.relay.mend()
        page.open(self.relay.origin + "/v1/ui/")
        self.assertEqual(page.dialogs, ["beforeunload"])
        page.click("#writes")

    def report_all_writes(self, page):
        for text, report in (("CREATE INDEX ages FOR (p:P) ON (p.age)", "indexes added: 1 · committed as"),
                             ("DROP INDEX ages", "indexes removed: 1 · committed as"),
                             ("MATCH (p:P {name: 'nobody'}) DELETE p", "no changes"),
                             ("CREATE (:P {age: 1 / 0})", "Nothing was written.")):
            self.run_statement(text)
            self.assertIn(report, page.text("#status"))
        for text, report in (("", "^the first 200 rows"),
                             ("CREATE (:Q {i: i})", "^the first 200 rows of 1,500 · nodes created: 1,500 · ")):
            self.run_statement(f"UNWIND range(1, 1500) AS i {text} RETURN i, '{'x' * 900}' AS text")
            self.assertRegex(page.text("#status"), report)
            page.shoot("long-write")
            page.click("#more-rows")
            self.assertEqual(page.evaluate("document.querySelectorAll('#table tbody tr').length"), 1000)
            self.assertEqual([row["i"] for row in json.loads(self.download("rows.json"))], list(range(1, 1501)))
        self.assertEqual(self.command("count", "G", "Q"), [{"Q": 1500}])

    def show_all_changes(self, page):
        before, after = ("x" * 200 + word + "y" * 200 for word in ("old", "new"))
        self.run_statement(f"MATCH (p:P {{name: 'Ann'}}) SET p.note = '{before}'")
        self.run_statement(f"MATCH (p:P {{name: 'Ann'}}) SET p.note = '{after}', p.born = '1959-01-31', "
                           "p.days = ['1959-01-31'], p:Retired")
        page.click("#tab-changes")
        labels, born, days, note = sorted(page.texts("#difference td > div"))
        self.assertEqual([labels, born, days], ["(labels): :P → :P:Retired",
                                                'born: "1959-01-31" (date) → "1959-01-31" (string)',
                                                'days: ["1959-01-31"] (list<date>) → ["1959-01-31"] (list<string>)'])
        self.assertRegex(note, "^note: …x+oldy+… → …x+newy+…")
        page.click("#difference button", "Show all")
        self.assertEqual(page.texts("#details .whole"), [f'"{before}"', f'"{after}"'])
        page.shoot("all-changes")

    def test_behind_nginx_with_tls_and_on_an_object_store(self):
        page, store = self.browser, shared_server()
        self.addCleanup(store.close)
        self.environment = {**without_aws(self.environment), **store.environment,
                            "SLUICE_CACHE_DIR": self.path("cache")}
        self.make_graph(f"s3://{store.make_bucket()}/G")
        self.serve_graph()
        self.origins.append(f"https://127.0.0.1:{self.start_nginx()}/v1/")
        page.call("Security.setIgnoreCertificateErrors", ignore=True)  # it is self-signed
        self.sign_in(self.origins[0] + "ui/#graph=G")
        self.report_late_errors(page, rows=150)  # the page would not wait long for more than it shows
        page.click("#writes")
        self.run_statement(BIRTHDAY)
        self.assertEqual((self.rows(), self.age()), ([["68"]], 68))
        self.run_statement(ENDLESS_WRITE, settles=False)
        page.until("all('#status')[0].innerText === 'Writing…'")
        self.until("the write runs", lambda: self.jobs()[-1]["state"] == "running")
        page.press("Escape")
        self.assertEqual((page.text("#status"), self.age()), ("Stopped. Nothing was written.", 68))
        page.click("#tab-changes")
        self.assertEqual(page.texts("#difference td > div"), ["age: 67 → 68"])
        self.leave_nobody()
        self.server = None
        self.run_statement(AGE)
        self.assertEqual((page.texts(OF_A_RESULT), "502" in page.text("#error")), ([], True))

    def test_a_single_graph_has_the_name_of_its_directory(self):
        page = self.browser
        process = self.start("serve", "./só cial/", "--port", "0", "--http-port", str(self.port),
                             env={"SLUICE_TOKEN": "pw"})
        self.addCleanup(process.kill)
        printed = dict(process.stdout.readline().decode().split(maxsplit=1) for _ in range(6))
        self.sign_in(printed["explorer:"].strip(), "pw")
        page.click("#writes")
        self.run_statement(PEOPLE)
        self.assertEqual((page.text("#title"), self.command("log", "só cial")[0]["actor"]), ("só cial", "serve"))
        for name, status in (("graph", 200), ("G", 401)):
            self.assertEqual(self.ask("GET", "count", token="pw", graph=name).status, status)
        self.sign_in(f"http://127.0.0.1:{self.port}/v1/ui/?other#graph=G", "pw")
        self.assertIn("no graph of this name", page.text("#login-error"))
        self.stop(process)

    def test_the_status_page(self):
        page, port = self.browser, free_port()
        self.make_graph()
        self.serve_graph(http=f"127.0.0.1:{port}", directory="tenants")
        socket = ("--socket", self.socket_path)
        self.command("tenant", "create", "T", "--open", *socket)
        self.ok("GET", "count")
        self.origins.append(f"http://127.0.0.1:{port}/")
        # The page's timers then run 20 times as fast.
        hurry = page.call("Page.addScriptToEvaluateOnNewDocument", source="""const wait = setTimeout;
            window.setTimeout = (act, ms) => wait(act, ms / 20)""")
        self.addCleanup(page.call, "Page.removeScriptToEvaluateOnNewDocument", **hurry)
        page.resize(600, 500)
        self.addCleanup(page.resize)
        page.open(self.origins[0], settles=False)
        job = page.evaluate("""window.jobs = all('.panel').at(-1), window.link = jobs.querySelector('a');
            link.focus(), getSelection().selectAllChildren(jobs.querySelector('td')), jobs.scrollLeft = 40;
            getSelection().toString()""")
        self.ok("GET", "schema_show")
        page.until("all('.panel').at(-1).innerText.includes('schema')")
        self.assertEqual(page.evaluate("""[all('.panel').at(-1).scrollLeft, getSelection().toString(),
            document.activeElement === link, all('#outdated').length]"""), [40, job, True, 0])
        self.assertRegex(job, r"^\w{12}$")

        page.resize()
        page.open(self.origins[0] + "graph/1", settles=False)
        page.until("/:\\d\\d UTC/.test(all('.lineage')[0]?.innerText)")
        page.open(self.origins[0] + "graph/2", settles=False)
        self.command("tenant", "remove", "T", *socket)
        page.until("all('#outdated')[0]?.innerText.includes('no longer has this graph')")

        page.open(self.origins[0], settles=False)
        page.evaluate("const limit = AbortSignal.timeout.bind(AbortSignal);"
                      "AbortSignal.timeout = (ms) => limit(ms / 10)")
        self.server.send_signal(signal.SIGSTOP)
        self.addCleanup(self.server.send_signal, signal.SIGCONT)
        page.until("all('#outdated')[0]?.innerText.includes('does not answer')")
        self.server.send_signal(signal.SIGCONT)
        page.until("!all('#outdated').length")
        self.leave_nobody()
        self.server = None
        page.until("all('#outdated').length")
        self.assertRegex(page.text("#outdated"), r"^The host does not answer. What follows is from [-\d]+ [:\d]+ UTC.$")
        self.assertEqual(page.evaluate("getComputedStyle(all('main')[0]).filter"), "grayscale(1)")
        page.shoot("dead-host")


if __name__ == "__main__":
    main()
