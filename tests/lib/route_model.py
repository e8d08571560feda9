"""Random failures around examples/route-live.sh, with two real nginx balancers.

    route_model.py SEED STEPS

Each step changes the set of live backends, and adds another fault. Requests through every live
balancer must then come to reach exactly the live backends. The hook and its wrapper are those of
the guide. nginx's failover and the periodic run are off, because they would hide a lost change.
"""
import contextlib
import http.client
import os
import random
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

GUIDE = Path(__file__).parents[2] / 'docs/guide/howto/route-to-live-backends.md'
BACKENDS = ['web1', 'web2', 'web3', 'web4']
BALANCERS = ['lb1', 'lb2']
PHASES = ['prepare', 'commit', 'reload']
NGINX = '''daemon off; pid nginx.pid; error_log error.log; events {}
http {
    access_log off; client_body_temp_path tmp; proxy_temp_path tmp;
    fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    %s
}
'''
PROXY = '''include upstream.conf;
server {
    listen 127.0.0.1:%s;
    location / { proxy_pass http://live; proxy_next_upstream off; }
    location = /alive { return 204; }
}'''
METHODS = '''[method nginx-files]
command = sh gate {0} tpc-coord file-hook --validate 'nginx -p . -c nginx.conf -tq' {0}
argument = verb any
argument = id? any
[method nginx-reload]
command = sh gate {0} nginx -p {0} -c nginx.conf -s reload
[method nginx-alive]
command = curl -fsS http://127.0.0.1:{1}/alive
'''
# While hold.HOST.PHASE exists, a call in that phase waits. It then fails without any effect.
GATE = '''host=$1; shift
for word; do
    [ -e "hold.$host.$word" ] || continue
    : >held
    while [ -e "hold.$host.$word" ]; do sleep 0.05; done
    exit 75
done
exec "$@"
'''
ports = dict(zip(BACKENDS + BALANCERS + ['monitor'], os.environ['PORTS'].split()))
running = {}
hung = set()


def from_guide(name):
    """Return the contents that the guide gives to a file."""
    text = re.search(rf"cat >{name} <<'END'\n(.*?)> END", GUIDE.read_text(), re.S)[1]
    return re.sub(r'(?m)^> ', '', text)


def configure():
    Path('gate').write_text(GATE)
    Path('route').write_text(from_guide('route'))
    os.chmod('route', 0o755)
    os.mkdir('state', 0o700)
    monitor = re.sub(r'\[probe routing\][^[]*', '', from_guide('hbmon.conf'))
    for name in BACKENDS + BALANCERS:
        os.mkdir(name)
        if name in BACKENDS:
            address = f'127.0.0.1:{ports[name]}'
            server = f'server {{ listen {address}; return 200 {name}; }}'
            monitor += f'[probe {address}]\ntarget = http://{address}/\n'
        else:
            address = f'unix:{name}.sock'
            server = PROXY % ports[name]
            monitor += f'[probe {address}]\ntarget = exec:rpc call {address} nginx-alive\n'
            Path(name, 'upstream.conf').write_text('upstream live { server 127.0.0.1:1 down; }')
            Path(f'{name}.conf').write_text(METHODS.format(name, ports[name]))
        with open('backends' if name in BACKENDS else 'balancers', 'a') as names:
            print(address, file=names)
        Path(name, 'nginx.conf').write_text(NGINX % server)
    Path('hbmon.conf').write_text(monitor)


def start(name):
    print('start', name)
    commands = [f'nginx -p {name} -c nginx.conf']
    if name == 'monitor':
        commands = [f'hbmon watch -l 127.0.0.1:{ports[name]} --config hbmon.conf --state state']
    elif name in BALANCERS:
        commands.append(f'rpc serve -l unix:{name}.sock --config {name}.conf')
    with open(f'{name}.log', 'a') as log:
        running[name] = [subprocess.Popen(command.split(), stdin=subprocess.DEVNULL, stdout=log,
                                          stderr=log, start_new_session=True)
                         for command in commands]


def send(name, number):
    print(number.name, name)
    for process in running[name]:
        os.killpg(process.pid, number)


def kill(name):
    send(name, signal.SIGKILL)
    for process in running.pop(name):
        process.wait()
    Path(name, 'nginx.pid').unlink(missing_ok=True)


def kill_matching(pattern):
    """Kill the processes that this model's daemons started, and whose command line matches."""
    mark = f'ROUTE_MODEL={os.getcwd()}'.encode()
    for process in Path('/proc').glob('[0-9]*'):
        with contextlib.suppress(OSError):
            if (mark in (process / 'environ').read_bytes().split(b'\0')
                    and re.search(pattern, (process / 'cmdline').read_bytes())):
                os.kill(int(process.name), signal.SIGKILL)


def live(names):
    return [name for name in names if name in running and name not in hung]


def reached(balancer):
    """Return the backend or the error for each of 100 URLs."""
    results = []
    connection = http.client.HTTPConnection('127.0.0.1', ports[balancer], timeout=10)
    try:
        for key in range(100):
            connection.request('GET', f'/{key}')
            response = connection.getresponse()
            body = response.read().decode()
            results.append(body if response.status == 200 else response.status)
    except (OSError, http.client.HTTPException) as error:
        results.append(repr(error))
    connection.close()
    return results


def routing_fault():
    """Describe how the routing differs from the truth, if it does."""
    routes = [reached(name) for name in live(BALANCERS)]
    for name, route in zip(live(BALANCERS), routes):
        if set(route) != set(live(BACKENDS)):
            return f'{name} reaches {set(route)} instead of {live(BACKENDS)}'
        # Even without failover, nginx avoids a backend for ten seconds after an error.
        listed = re.findall(r':(\d+);', Path(name, 'upstream.conf').read_text())
        if set(listed) != {ports[backend] for backend in live(BACKENDS)}:
            return f'{name} lists the ports {listed}'
    return 'the balancers disagree' if routes[0] != routes[-1] else None


def settle(fault=routing_fault):
    began = time.monotonic()
    while problem := fault():
        if time.monotonic() > began + int(os.environ.get('MODEL_PATIENCE', 150)):
            sys.exit(problem)
        time.sleep(0.3)
    print(f'waited {time.monotonic() - began:.1f}s')


def change_backends():
    name = random.choice([name for name in BACKENDS if live(BACKENDS) != [name]])
    (kill if name in running else start)(name)


def step(fault):
    """Change the backends, and let the fault strike in a random phase of the resulting run."""
    balancer = random.choice(BALANCERS)
    hold = Path(f'hold.{balancer}.{random.choice(PHASES)}')
    print('--', fault, 'at', hold)
    Path('held').unlink(missing_ok=True)
    hold.touch()
    change_backends()
    settle(lambda: None if Path('held').exists() else f'no run reached {hold}')
    if fault == 'script':
        kill_matching(random.choice([rb'^/bin/bash\0', rb'^dlock\0', rb'^tpc-coord\0run|\0fleet']))
    elif fault == 'monitor':
        kill('monitor')
        if random.random() < 0.5:
            kill_matching(rb'route-live\.sh|\./route|^tpc-coord\0run|\0fleet')
        start('monitor')
    elif fault == 'balancer':
        kill(balancer)
    else:
        send(balancer, signal.SIGSTOP)
        hung.add(balancer)
    hold.unlink()
    settle()
    if balancer not in live(BALANCERS):
        change_backends()
        settle()
        if balancer in hung:
            send(balancer, signal.SIGCONT)
            hung.clear()
        else:
            start(balancer)
        settle()


def main(seed, steps):
    random.seed(seed)
    os.environ['ROUTE_MODEL'] = os.getcwd()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('terminated'))
    configure()
    try:
        for name in ports:
            start(name)
        settle()
        # A short run covers each kind of kill. Hangs take longer, and come later.
        kills = ['script', 'monitor', 'balancer']
        faults = random.sample(kills, 3) + ['hang'] + random.choices(kills + ['hang'], k=steps)
        for fault in faults[:steps]:
            step(fault)
    finally:
        for name in reversed(list(running)):
            kill(name)
        kill_matching(b'')


if __name__ == '__main__':
    main(int(sys.argv[1]), int(sys.argv[2]))
