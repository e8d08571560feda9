"""Finds the mutants of a C source, and writes a version that has each of them behind a switch.

This relies on the project's formatting: the braces of a function are in the first column, and a
binary operator has spaces around it. dev/test/mutate.h defines the switches.
"""

import collections
import re

PROMISES = ["sync", "compare", "status", "permission"]
KINDS = [*PROMISES, "statement", "operator", "condition"]

SYNC = re.compile(r"f(data)?sync|syncfs|fd_sync\w*|file_sync_\w+|file_syncs_end|file_batch_syncfs"
                  r"|directory_batch_sync\w*|sync_(?!run|file_range)\w+|call_syncfs|wal_sync_run"
                  r"|(job_)?db_sync|decision_log_sync|place_sync_parents|job_await_sync|xSync")
FAILURE = re.compile(r"(?<![=!]= )\bEXIT_(?!YES|USAGE)[A-Z]"
                     r"|\b(exit_from_errno|exit_not_\w+|store_exit)\(")
# Permissions are checked by calls that return 0 if the check passes, by conditions that lead to a
# denial, and by the conditions and predicates of certain files.
CHECK = re.compile(r"trust_check_\w+|permissions_check_\w+")
DENIAL = re.compile(r"DENIED|-EACCES|-EPERM|UNAUTHENTICATED|UNAUTHORIZED|FORBIDDEN")
VERIFICATION = re.compile(r"verify_mac|_verify\(|is_allowed\(|_allows\(|is_trusted\(|_trusts_"
                          r"|kv_auth_may|is_planted\(|trust_has_owner\(|hmac\w*equal")
GUARDED_FILE = re.compile(r".*/(auth|auth_rights|authenticate|authority|signature|allow_list"
                          r"|\w*trust|safe_path|tls_(session|certificates|issuers))\.c")
ERROR_CHECK = re.compile(r"(r|n|\w*fd) [<!=]=? 0")

SWAPS = {"==": "!=", "!=": "==", "<": "<=", "<=": "<", ">": ">=", ">=": ">", "&&": "||",
         "||": "&&", "+": "-", "-": "+", "+=": "-=", "-=": "+="}
PRECEDENCE = {token: level for level, tokens in enumerate([
    "; , return else do case", "= += -= *= /= %= |= &= ^= <<= >>=", "? :", "||", "&&", "|", "^",
    "&", "== !=", "< <= > >=", "<< >>", "+ -"]) for token in tokens.split()}
HIDDEN = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|^#(?:\\\n|[^\n])*"""
                    r"|\b(?:static_)?assert\(.*?\);", re.S | re.M)
TOKEN = re.compile(r"\w+|(?<= )[-+=!<>&|^*/%?:]+(?=\s)|[][(){};,]|:$", re.M)
FUNCTION = re.compile(r"^(?=\w)([^;{}()]*?)(\w+)\([^;{}]*\)\n\{\n.*?^\}", re.S | re.M)

# name identifies the mutant without a line number. edits has the texts to insert, with their
# offsets, in which @ stands for the mutant's number.
Mutant = collections.namedtuple("Mutant", "name kind file lines edits")


def hide(match):
    """Blank a comment, literal, directive or assertion, but keep its length and its lines."""
    return re.sub(r".", "_" if match[0][0] in "\"'" else " ", match[0])


def extent(tokens, level, opening="([{", closing=")]}"):
    """Return the first token that is outside an operand, whose operators bind above level."""
    depth = 0
    for token in tokens:
        depth += (token[0] in opening) - (token[0] in closing)
        if depth < 0 or (depth == 0 and PRECEDENCE.get(token[0], 99) <= level):
            return token
    return token


def end_of(code, start, level=-1):
    """Return where the expression at start ends; by default, at its closing parenthesis."""
    return extent(TOKEN.finditer(code, start), level).start()


def calls(file, code, start, end):
    for call in re.compile(r"(?:\w+(?:->|\.))*(\w+)\(").finditer(code, start, end):
        close = end_of(code, call.end())
        if SYNC.fullmatch(call[1]) or CHECK.fullmatch(call[1]):
            kind = "sync" if SYNC.fullmatch(call[1]) else "permission"
            yield kind, "skip", [(call.start(), "(mutant(@) ? 0 : "), (close + 1, ")")]
        elif call[1] == "kv_program_add_compare" and not re.search("/(core|paxosd)/", file):
            yield "compare", "always true", [(end_of(code, call.end(), 0) + 1, "MUTANT_HOLDS(@, ("),
                                             (close, "))")]


def statements(code, start, end):
    pattern = r"(?<=[;{})e:])\s*\n\t+(?=\*?\w+((->|\.)\w+|\[[^]\n]*\])*(\(| [-+|&]?= |\+\+|--))"
    for match in re.compile(pattern).finditer(code, start, end):
        close = end_of(code, match.end(), 0)
        if code[close] == ";" and "{\n" not in code[match.end():close]:
            yield "statement", "drop", [(match.end(), "mutant(@) ? (void)0 : (void)("),
                                        (close, ")")]


def results(file, code, start, end, is_predicate):
    for match in re.compile(r"\breturn |(?<=\w) =\s").finditer(code, start, end):
        close = end_of(code, match.end(), 0)
        value = code[match.end():close]
        if FAILURE.search(value) and "{" not in value and not is_predicate:
            yield "status", "succeed", [(match.end(), "mutant_status(@, "), (close, ")")]
        elif (is_predicate and match[0] == "return " and GUARDED_FILE.fullmatch(file)
              and value not in ("true", "false")):
            for number, word in enumerate(["false", "true"]):
                yield "permission", f"always {word}", [
                    (match.end(), f"mutant_force(@, {number}, !!("), (close, "))")]


def guards(file, code, start, end):
    for match in re.compile(r"\bif \(").finditer(code, start, end):
        close = end_of(code, match.end())
        condition = code[match.end():close]
        body = code[close:end_of(code, close + 3, -1) if code[close + 2] == "{"
                    else code.index(";", close)]
        if (VERIFICATION.search(condition) or (DENIAL.search(body) and "if (" not in body)
                or (GUARDED_FILE.fullmatch(file) and re.search(r"\b(return|goto)\b", body)
                    and not ERROR_CHECK.fullmatch(condition))):
            yield "permission", "always false", [(match.end(), "mutant_force(@, 0, !!("),
                                                 (close, "))")]


def left_operand(code, tokens, i, level):
    """Return where the operand before tokens[i] starts, whose operators bind above level."""
    left, end = extent(reversed(tokens[:i]), level, ")]}", "([{").end(), tokens[i].start()
    # The operand does not include a preceding block, label or `if (...)`.
    for boundary in re.compile(r"[)}:]\s*\n\t+(?=[\w*(])").finditer(code, left, end):
        left = boundary.end()
    return end - len(code[left:end].lstrip())


def operators(code, start, end):
    tokens = list(TOKEN.finditer(code, start, end))
    for i, token in enumerate(tokens):
        if token[0] in SWAPS:
            level = PRECEDENCE[token[0]]
            yield "operator", f"{token[0]} to {SWAPS[token[0]]}", [
                (left_operand(code, tokens, i, level - 1), "MUTANT_SWAP(@, ("),
                (token.start(), "), "), (token.end(), f", {SWAPS[token[0]]}, ("),
                (end_of(code, token.end(), level), "))")]


def terms(code, start, end):
    """Yield where each term of a condition starts and ends, and the values to take it for."""
    tokens, single = list(TOKEN.finditer(code, start, end)), PRECEDENCE["&&"]
    for i, token in enumerate(tokens):
        if token[0] in ("&&", "||"):
            level, values = PRECEDENCE[token[0]], [int(token[0] == "&&")]
            yield left_operand(code, tokens, i, level), token.start(), values
            yield token.end(), end_of(code, token.end(), level), values
        elif token[0] == "if":
            first = tokens[i + 1].end()
            close = end_of(code, first)
            if close == end_of(code, first, PRECEDENCE["||"]):
                yield first, close, [0, 1] if close == end_of(code, first, single) else [0]
        elif token[0] == "?":
            first = left_operand(code, tokens, i, PRECEDENCE["?"])
            if first == left_operand(code, tokens, i, single):
                yield first, token.start(), [0, 1]


def conditions(code, start, end):
    # The middle term of `a && b && c` is found twice.
    found = {(close - len(code[first:close].lstrip()), first + len(code[first:close].rstrip()), v)
             for first, close, values in terms(code, start, end) for v in values}
    for first, close, value in sorted(found):
        yield "condition", f"taken for {['false', 'true'][value]}", [
            (first, f"mutant_force(@, {value}, !!("), (close, "))")]


def find(file, text):
    """Yield the mutants of a source, in the order of its functions."""
    code, seen = HIDDEN.sub(hide, text), collections.Counter()
    for function in FUNCTION.finditer(code):
        body = code.index("\n{\n", function.start()), function.end()
        for kind, change, edits in [*calls(file, code, *body), *guards(file, code, *body),
                                    *results(file, code, *body, "bool" in function[1].split()),
                                    *statements(code, *body), *operators(code, *body),
                                    *conditions(code, *body)]:
            start, end = edits[0][0], edits[-1][0]
            name = f"{file} {function[2]}: {change}: {' '.join(text[start:end].split())}"
            seen[name] += 1
            lines = range(text.count("\n", 0, start) + 1, text.count("\n", 0, end) + 2)
            yield Mutant(name + (f" #{seen[name]}" if seen[name] > 1 else ""), kind, file, lines,
                         edits)


def instrument(text, numbered):
    """Return the source with the switches of numbered, a list of (number, mutant) pairs."""
    insertions = []
    for number, mutant in numbered:
        (start, opening), *rest = mutant.edits
        # At one offset, inner mutants close first, and outer ones open first.
        nesting = rest[-1][0] - start, mutant.kind != "operator", mutant.kind == "statement", number
        insertions.append((start, 2, [-n for n in nesting], opening.replace("@", str(number))))
        insertions += [(offset, int(offset != rest[-1][0]), nesting, piece)
                       for offset, piece in rest]
    for offset, _, _, piece in sorted(insertions, reverse=True):
        text = text[:offset] + piece + text[offset:]
    return '#include "dev/test/mutate.h"\n#line 1\n' + text
