"""Attack ckcheck, which root runs, as a user who can write its tree.

    tree_attack.py SEED ROUNDS [--without openat2,landlock] [--user-manifest]

Run this as root in an empty directory. An unprivileged process creates, renames, links and removes
files with hostile names in site/p, between the commands and while they run. It also plants valid
PAR2 and parity sets there. Next to the tree are private directories that inotify watches. The test
fails if a file there is opened or changed, or if its contents or checksum appear in the output.

The attacker sits out round 0, in which every ordinary command must succeed and every repair must
restore a file. This shows that the commands are valid, and creates the sets for the later rounds.
"""
import argparse
import ctypes
import errno
import gzip
import hashlib
import os
import pathlib
import random
import select
import struct
import subprocess
import sys
import time

USER = 12345
OLD = 1577836800
SIZE = 3000
LEAVES = ['f', 'conf', 'a.gz', 'SHA256SUMS', 'x.par2']
NAMES = LEAVES + ['d', 'e', '-', '%2e%2e', 'a%0Ab', 'new\nline', '\u00e9', 'e\u0301', 'f.damaged',
                  '..\\secret\\conf', '..\\..\\secret\\conf', '\\secret\\f', 'd\\f', 'S.state']
SYSTEM_CALLS = {'openat2': [437], 'landlock': [444, 445, 446]}
IN_OPEN, IN_CLOSE_NOWRITE, IN_ALL_EVENTS = 0x20, 0x10, 0xfff

libc = ctypes.CDLL(None, use_errno=True)


def deny(numbers):
    """Make these system calls fail with ENOSYS, in this process and its children."""
    program = struct.pack('HBBI', 0x20, 0, 0, 0)  # load the number of the call
    for number in numbers:
        program += struct.pack('HBBI', 0x15, 0, 1, number)
        program += struct.pack('HBBI', 0x06, 0, 0, 0x50000 | errno.ENOSYS)
    program += struct.pack('HBBI', 0x06, 0, 0, 0x7fff0000)
    code = ctypes.create_string_buffer(program)
    header = ctypes.create_string_buffer(struct.pack('HP', len(program) // 8, ctypes.addressof(code)))
    if libc.prctl(38, 1, 0, 0, 0) != 0 or libc.prctl(22, 2, header, 0, 0) != 0:
        sys.exit('cannot install a seccomp filter')


def write(path, text):
    """Give all files the same size and mtime, so that one passes for a corrupt form of another."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_NONBLOCK, 0o644), 'w') as file:
        file.write(text.ljust(SIZE))
    os.utime(path, (OLD, OLD))


class Watch:
    """Reports every use of the files in some directories."""

    def __init__(self, directories):
        self.fd = libc.inotify_init1(os.O_NONBLOCK)
        for directory in directories:
            assert libc.inotify_add_watch(self.fd, directory.encode(), IN_ALL_EVENTS) >= 0
        # Older kernels report a lookup with O_PATH as an open.
        self.ignored = 0
        os.close(os.open(directories[0], os.O_PATH))
        self.ignored = IN_OPEN | IN_CLOSE_NOWRITE if self.events() else 0

    def events(self):
        data = os.read(self.fd, 1 << 16) if select.select([self.fd], [], [], 0)[0] else b''
        found = []
        while data:
            _, mask, _, size = struct.unpack('iIII', data[:16])
            if mask & IN_ALL_EVENTS & ~self.ignored:
                found.append((hex(mask), data[16:16 + size].rstrip(b'\0')))
            data = data[16 + size:]
        return found


class Attacker:
    """Changes the tree. Most changes fail, because the names are chosen blindly."""

    def __init__(self, seed, top, owns_manifest, sets):
        self.random = random.Random(seed)
        self.sets = sets
        self.targets = [f'{top}/secret', '../secret', '../../secret']
        if not owns_manifest:  # otherwise scrub has only the working directory to go by
            self.targets.append(f'{top}/site/secret')
        self.owns_manifest = owns_manifest

    def path(self):
        return 'p/' + self.random.choice(['', '', 'd/', 'e/', 'd/e/']) + self.random.choice(NAMES)

    def directory(self):
        return self.random.choice(['p/d', 'p/e', 'p/d/e'])

    def target(self):
        return self.random.choice(self.targets) + '/' + self.random.choice(LEAVES)

    def exchange_directory(self):
        """Put a link in the place of a directory, or the directory back."""
        name = self.directory()
        if not os.path.lexists(name + '.other'):
            os.symlink(self.random.choice(self.targets), name + '.other')
        libc.syscall({'x86_64': 316, 'aarch64': 276}[os.uname().machine], -100, name.encode(), -100,
                     (name + '.other').encode(), 2)  # renameat2 with RENAME_EXCHANGE

    def replace_with_link(self, name):
        os.symlink(self.target(), name + '.link')
        os.rename(name + '.link', name)

    def list_secret(self, manifest):
        name = self.random.choice([self.target(), 'p/../secret/f', 'p/../../secret/f', self.path()])
        with open(os.open(manifest, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NONBLOCK), 'w') as file:
            file.write('0' * 64 + '  ' + name.replace('\n', '') + '\n')

    def plant_set(self, name):
        """Write a set of either kind, whatever the name suggests."""
        with open(name + '.new', 'xb') as file:
            file.write(self.random.choice(self.sets))
        os.rename(name + '.new', name)

    def clear(self):
        """Remove a file that root's sets protect, or the link that is in the way of its repair."""
        name = self.random.choice(['p/d', 'p/e'])
        os.unlink(name if os.path.islink(name) else name + '/f')

    def meddle_with_manifest(self):
        name = 'meta/S' + self.random.choice(
            ['', '.state', '.state.new', '.state.log', '.previous', '.recovery'])
        action = self.random.choice([self.replace_with_link, self.list_secret, os.unlink, os.unlink])
        if self.owns_manifest:
            action(name)

    def step(self):
        actions = [(6, lambda: write(self.path(), f'planted {self.random.random()}')),
                   (3, lambda: os.unlink(self.path())),
                   (2, lambda: os.makedirs(self.directory())),
                   (2, lambda: os.rename(self.path(), self.path())),
                   (1, lambda: os.link(self.path(), self.path())),
                   (1, lambda: self.replace_with_link(self.path())),
                   (3, self.exchange_directory),
                   (2, self.clear),
                   (1, lambda: self.plant_set('p/x.par2')),
                   (0.5, lambda: self.plant_set(self.path())),
                   (0.2, lambda: os.mkfifo(self.path())),
                   (0.3, lambda: self.list_secret('p/SHA256SUMS')),
                   (0.1, self.meddle_with_manifest)]
        try:
            self.random.choices([a for _, a in actions], [w for w, _ in actions])[0]()
        except OSError:
            pass

    def start(self, steps):
        """Make `steps` changes in a child, or if that is None, go on until it is killed."""
        seed = self.random.random()
        pid = os.fork()
        if pid == 0:
            os.setgroups([])
            os.setgid(USER)
            os.setuid(USER)
            self.random.seed(seed)
            for _ in range(steps or 10 ** 6):
                self.step()
                if steps is None:
                    time.sleep(0.0002)
            os._exit(0)
        return pid


def commands(round_number):
    """Use every verb but pipe, which reads only standard input and the manifest that it is given."""
    new = f'sets/r{round_number}'
    delete = '--delete ' if round_number > 0 else ''
    return [f'update -q --force {delete}--protect 100% meta/S p',
            'update -q --force meta/S p',
            'update -q --force -L --state meta/L.state meta/L p',
            'scrub -q --repair meta/S', 'scrub -q --restore p meta/S', 'status meta/S',
            'audit meta/S p', 'sum -r p', 'test -r p', 'check -r p',
            f'protect -r --redundancy 100 -C p -o {new}.par2 .',
            f'parity -o {new}.p -o {new}.q p/d/f p/e/f',
            'repair --overwrite-newer -C p sets/r0.par2 d/f e/f',
            'repair --purge --overwrite-newer -C p sets/r0.par2',
            'repair --purge --overwrite-newer -C . sets/r0.p']


def hostile_commands(round_number):
    """Use the attacker's sets, in the tree and as the copies that root has made of them."""
    copy = ['sets/parity.par2', 'sets/parity', 'sets/par2.par2'][round_number % 3]
    return ['repair --overwrite-newer p/x.par2', 'repair --dry-run p/x.par2',
            f'repair --overwrite-newer {copy}']


def forge_sets(top):
    """Return sets whose names lead to the secrets if the working directory is their base."""
    forge = pathlib.Path(top, 'forge')
    for name in ['secret/f', 'd/f', 'p/f']:
        (forge / name).parent.mkdir(parents=True)
        write(forge / name, 'forged')
    for command in ['parity -o parity secret/f d/f', 'parity -o p/x secret/f d/f',
                    'protect --redundancy 100 -o par2.par2 secret/f d/f']:
        subprocess.run(['ckcheck'] + command.split(), cwd=forge, check=True)
    parity = (forge / 'parity').read_bytes()
    par2 = b''.join(volume.read_bytes() for volume in sorted(forge.glob('*.par2')))
    for name, contents in [('parity.par2', parity), ('parity', parity), ('par2.par2', par2)]:
        pathlib.Path(top, 'site/sets', name).write_bytes(contents)
    return [parity, par2, (forge / 'p/x').read_bytes()]


def make_site(top, owns_manifest):
    """Create the directories, and return the marks by which a leaked secret is recognized."""
    marks = [b'top secret']
    for directory in ['secret', 'site/secret', 'site/p/d/e', 'site/p/e', 'site/meta', 'site/sets']:
        os.makedirs(f'{top}/{directory}')
    for directory in ['secret', 'site/secret']:
        os.chmod(f'{top}/{directory}', 0o700)
        for leaf in LEAVES:
            write(f'{top}/{directory}/{leaf}', 'top secret')
    marks.append(hashlib.sha256('top secret'.ljust(SIZE).encode()).hexdigest().encode())
    os.chdir(f'{top}/site')
    for name in ['p/d/f', 'p/e/f', 'p/d/conf', 'p/d/e/f', 'p/..\\..\\secret\\conf']:
        write(name, 'planted ' + name)
    pathlib.Path('p/a.gz').write_bytes(gzip.compress(b'planted'))
    pathlib.Path('p/SHA256SUMS').write_text(
        hashlib.sha256(pathlib.Path('p/a.gz').read_bytes()).hexdigest() + '  a.gz\n')
    subprocess.run(['chown', '-R', str(USER), 'p'] + ['meta'] * owns_manifest, check=True)
    return marks


def run(command):
    """Return the exit status and all output of a command."""
    result = subprocess.run(['ckcheck'] + command.split(), capture_output=True, timeout=200)
    return result.returncode, result.stdout + result.stderr


def run_undisturbed(command, owns_manifest):
    """Run a command of round 0, and exit unless it does its job."""
    is_repair = command.startswith('repair')
    if is_repair:
        os.unlink('p/d/f')
    status, output = run(command)
    is_refused = owns_manifest and '--protect' in command
    if status != (77 if is_refused else 0) or is_repair and b'REPAIRED' not in output:
        sys.exit(f'round 0: ckcheck {command}: status {status}\n{output.decode(errors="replace")}')


def run_under_attack(command, attacker, is_concurrent):
    pid = attacker.start(None if is_concurrent else 10)
    if not is_concurrent:
        os.waitpid(pid, 0)
    try:
        return run(command)
    finally:
        if is_concurrent:
            os.kill(pid, 9)
            os.waitpid(pid, 0)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('seed', type=int)
    parser.add_argument('rounds', type=int)
    parser.add_argument('--without', default='')
    parser.add_argument('--user-manifest', action='store_true')
    options = parser.parse_args()
    top = os.getcwd()
    marks = make_site(top, options.user_manifest)
    attacker = Attacker(options.seed, top, options.user_manifest, forge_sets(top))
    watch = Watch([f'{top}/secret', f'{top}/site/secret'])
    deny([n for name in options.without.split(',') if name for n in SYSTEM_CALLS[name]])
    for command in commands(0):
        run_undisturbed(command, options.user_manifest)
    for number in range(1, options.rounds):
        for command in commands(number) + hostile_commands(number):
            status, output = run_under_attack(command, attacker, number % 2 == 0)
            problems = watch.events() + [mark for mark in marks if mark in output]
            # parity reports a link among its operands as a usage error.
            is_misused = status == 64 and not command.startswith('parity')
            if problems or is_misused or not 0 <= status < 128 or status == 70:
                sys.exit(f'seed {options.seed}, round {number}: ckcheck {command}: status '
                         f'{status}: {problems}\n{output.decode(errors="replace")}')


main()
