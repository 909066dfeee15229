"""The process of a policy or a model in Python: loads its module, then serves requests one at a time."""
import ast
import difflib
import faulthandler
import os
import select
import signal
import sys
import time
import types

try:
    import balsa_model
    from balsa_policy import Cluster, ClusterError, Record, _format, _parse
except ImportError as error:
    # The response to the request `load`.
    sys.stdin.buffer.readline()
    os.write(1, ('\x1e{"failure":"%s"}\n' % error).encode())
    sys.stdin.buffer.read()
    os._exit(1)

FUNCTIONS = ("order", "queue", "schedule", "filter", "score", "close")
MODEL_MEMBERS = ("speed", "metrics", "maximize", "boot_millis")
MARK = b"\x1e"
# Maximum length of a filter's reason.
MAX_CHARACTERS = 200
# See `Spinner` in pipes.ts.
SPIN_SECONDS = 0.0002
MAX_PAUSE = 256
PR_SET_PDEATHSIG = 1
# Flags of the code of generators and coroutines, whose calls run nothing.
IS_LAZY = 0x20 | 0x80 | 0x200
# Audit events that `restrict` rejects, by their prefixes.
FORBIDDEN = (
    *("socket.connect", "socket.bind", "socket.send", "socket.getaddrinfo", "subprocess."),
    *("os.system", "os.exec", "os.fork", "os.posix_spawn", "os.kill", "os.remove", "os.rename"),
    *("os.mkdir", "os.rmdir", "os.link", "os.symlink", "os.chmod", "os.chown", "os.truncate"),
)


class InvalidPolicy(Exception):
    pass


def end_with_parent():
    """An endless loop must end if the scheduler is killed."""
    try:
        import ctypes
    except ImportError:
        return
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))


def restrict(memory_mib):
    """The limits of `balsa experiment score`. They catch mistakes; native code can evade them."""
    import resource

    resource.setrlimit(resource.RLIMIT_DATA, (memory_mib << 20, memory_mib << 20))
    readable = tuple(os.path.join(os.path.abspath(it), "") for it in sys.path)

    def audit(event, args):
        if event == "open" and not isinstance(args[0], int):
            path = os.path.abspath(os.fsdecode(args[0]))
            if args[2] & (os.O_WRONLY | os.O_RDWR | os.O_CREAT) or not path.startswith(readable):
                raise PermissionError("a scored policy can only read its own directory: " + path)
        elif event.startswith(FORBIDDEN):
            raise PermissionError("a scored policy can't use " + event)

    sys.addaudithook(audit)


def unused_functions(tree, kind, members):
    """Returns the public functions that the module never uses; others than `members` are typos."""
    used = {it.id for it in ast.walk(tree) if isinstance(it, ast.Name)}
    plain = [it for it in tree.body if isinstance(it, ast.FunctionDef) and not it.decorator_list]
    unused = [it for it in plain if it.name not in used and not it.name.startswith("_")]
    for it in unused:
        if it.name not in members:
            raise InvalidPolicy(
                "the function %s (line %d) is never called; the functions of a %s are %s, and the "
                "names of unused ones start with _" % (it.name, it.lineno, kind, ", ".join(members))
            )
    return [it.name for it in unused]


def check_returned(value):
    """`schedule` can return the result of its last call, but not its decisions."""
    if value is None or isinstance(value, bool):
        return
    if not isinstance(value, list) or any(getattr(it, "state", "") != "running" for it in value):
        raise InvalidPolicy("schedule returned %.80r; it must act by calls such as start" % (value,))


class Runner:
    def __init__(self):
        self.input = open(0, "rb", closefd=False)
        self.output = open(1, "wb", closefd=False)
        self.poller = select.poll()
        self.poller.register(0, select.POLLIN)
        self.pause = self.left_of_pause = 0
        self.cluster = Cluster(self.exchange)
        self.functions = {}
        self.path = ""

    def send(self, message):
        self.output.write(MARK + _format(message))
        self.output.flush()

    def send_result(self, result):
        if result is not None and type(result) is not int:
            return self.send({"result": result})
        # The most frequent results need no encoder.
        os.write(1, MARK + b'{"result":%s}\n' % (b"null" if result is None else b"%d" % result))

    def exchange(self, message):
        self.send(message)
        return self.serve()

    def spin(self):
        """Waits for a message without sleeping, as long as that has been successful."""
        if self.left_of_pause > 0:
            self.left_of_pause -= 1
            return
        poll, now = self.poller.poll, time.perf_counter
        if poll(0):
            return
        end = now() + SPIN_SECONDS
        while not poll(0) and now() < end:
            pass
        if now() < end:
            self.pause //= 2
            return
        self.pause = self.left_of_pause = min(2 * self.pause + 1, MAX_PAUSE)

    def serve(self):
        """Serves requests until a response to a call arrives."""
        while True:
            self.spin()
            line = self.input.readline()
            if not line:
                os._exit(0)
            message = _parse(line)
            self.cluster._update(message)
            if "request" not in message:
                return message
            try:
                self.send_result(self.result_of(message["request"], message))
            except BaseException as error:
                self.send({"failure": self.describe(error)})

    def result_of(self, name, message):
        if name == "load":
            return self.load_model(message) if message.get("isModel") else self.load(message)
        if name in ("speed", "metrics"):
            return getattr(balsa_model, name)(self.functions[name], message["input"])
        function = self.functions[name]
        if name == "schedule":
            check_returned(function(self.cluster))
            return self.cluster._flush()
        if name in ("order", "queue"):
            jobs = self.cluster._jobs
            return function(jobs[message["job"]] if message["isKept"] else jobs.pop(message["job"]))
        if name == "close":
            function()
            return None
        pod = Record(message["pod"])
        pod.gpu = pod.gpu and Record(pod.gpu)
        values, problem = [], ""
        for node in message["nodes"]:
            try:
                value = function(pod, Record(node))
                if value is None:
                    raise InvalidPolicy(name + " returned None")
                values.append(value[:MAX_CHARACTERS] if isinstance(value, str) else value)
            except Exception as error:
                values.append(None)
                problem = problem or self.describe(error)
        return {"values": values, "problem": problem}

    def execute(self, path, text, kind, functions):
        """Returns the module's variables, and the names of the functions that it never uses."""
        self.path = path
        sys.path.insert(0, os.path.dirname(path))
        sys.argv = [path]
        sys.stdin, sys.stderr = open(os.devnull), sys.stdout
        if "BALSA_POLICY_MEMORY_MIB" in os.environ:
            restrict(int(os.environ["BALSA_POLICY_MEMORY_MIB"]))
        tree = ast.parse(text, path)
        unused = unused_functions(tree, kind, functions)
        module = sys.modules["__policy__"] = types.ModuleType("__policy__")
        module.__file__ = path
        exec(compile(tree, path, "exec"), module.__dict__)
        return module.__dict__, unused

    def load_model(self, message):
        members, _ = self.execute(message["path"], message["text"], "model", ("speed",))
        self.functions = {it: members[it] for it in MODEL_MEMBERS if it in members}
        others = {it.lower(): it for it in members if it not in MODEL_MEMBERS and it[0] != "_"}
        for name in MODEL_MEMBERS:
            close = [] if name in members else difflib.get_close_matches(name, others, 1, 0.85)
            if close:
                raise InvalidPolicy("it defines %s; did you mean %s?" % (others[close[0]], name))
        return self.described(self.functions)

    def described(self, value):
        """Replaces functions, which JSON lacks."""
        if isinstance(value, dict):
            return {name: self.described(it) for name, it in value.items()}
        return {"$function": True} if callable(value) else value

    def load(self, message):
        members, unused = self.execute(
            message["path"], message["text"], "policy", FUNCTIONS + ("setup",)
        )
        # A list named `queue` is the policy's own state.
        self.functions = {it: members[it] for it in FUNCTIONS if callable(members.get(it))}
        for name, function in self.functions.items():
            if getattr(getattr(function, "__code__", None), "co_flags", 0) & IS_LAZY:
                raise InvalidPolicy(name + " must not be async or a generator")
        placement = members.get("placement") if isinstance(members.get("placement"), str) else None
        if not set(self.functions) - {"close"} and placement is None:
            raise InvalidPolicy("it defines none of the functions " + ", ".join(FUNCTIONS[:-1]))
        oracle = members.get("oracle") is True
        result = {"functions": list(self.functions), "placement": placement, "oracle": oracle}
        # A module that calls its `setup` itself means its own function, and its own `parameters`.
        if "setup" in unused:
            defaults = members.get("parameters", {})
            values = {**defaults, **message.get("parameters", {})}
            members["setup"](Record({"seed": message.get("seed", 0), "parameters": values}))
            result.update(functions=result["functions"] + ["setup"], parameters=defaults)
        return {**result, "looksAhead": True}

    def describe(self, error):
        """The error, with the innermost place in the policy's directory."""
        if isinstance(error, SyntaxError):
            text, place = error.msg, (error.filename or "", error.lineno or 0)
        else:
            text, place = str(error), None
        frame = error.__traceback__
        while frame is not None and not isinstance(error, SyntaxError):
            file = frame.tb_frame.f_code.co_filename
            if os.path.dirname(file) == os.path.dirname(self.path):
                place = (file, frame.tb_lineno)
            frame = frame.tb_next
        if not isinstance(error, (ClusterError, InvalidPolicy)):
            text = type(error).__name__ + (text and ": " + text)
        return text if place is None else "%s (%s, line %d)" % (text, os.path.basename(place[0]), place[1])


end_with_parent()
# After a timeout, the scheduler requests the stack; the process then exits.
faulthandler.register(signal.SIGUSR1, file=1, all_threads=False, chain=True)
Runner().serve()
