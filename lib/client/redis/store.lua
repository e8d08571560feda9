-- The holdfast store on Redis 7.0 or later and on Valkey. Each call executes one request of the
-- protocol in docs/design/DATABASES.md, and gives the answer that lib/core/kv would give.
--
--	KEYS[1]     {holdfast}:head
--	ARGV[1]     the sum of 1 if the client accepts a server that may evict or forget keys,
--	            and 2 if the store must not be created
--	ARGV[2]     the server's appendfsync: empty if the client has not asked, "unknown", or
--	            "not-on-rewrite" for "always" together with no-appendfsync-on-rewrite
--	ARGV[3...]  the request
--
-- A script cannot call CONFIG. If ARGV[2] is empty, `inspect` changes nothing and
-- replies with the single field "need-appendfsync". A client that has found the server through
-- Sentinel adds the field "sentinel" to `inspect`.
--
-- Redis cannot roll a script back. A request is therefore planned first, with its changes in
-- memory, and is written only when nothing can fail any more.
--
-- The script deliberately has no "#!lua" line. With one, Redis would refuse reads too when its disk
-- is full, and an old server would report a syntax error instead of its version.

local FORMAT = 1 -- of the keys below

-- All numbers in fields and members are big-endian, so that byte order is numeric order.
local HEAD = KEYS[1] -- hash: see HEAD_NUMBERS and HEAD_TEXTS
local INDEX = '{holdfast}:index' -- sorted by member: the live keys
local RECORDS = '{holdfast}:records' -- hash: live key -> record
local VALUES = '{holdfast}:values' -- hash: revision and key -> value, live or in the history
local CHANGES = '{holdfast}:changes' -- sorted by member: the history; see write_change
local LEASES = '{holdfast}:leases' -- hash: lease -> TTL in seconds
local DEADLINES = '{holdfast}:deadlines' -- sorted by score: lease -> expiry in milliseconds
local LOCKS = '{holdfast}:locks' -- sorted by score: lease of kind lock -> TTL in seconds
local ATTACHED = '{holdfast}:attached' -- sorted by member: LEASE:KEY
local PROBE = '{holdfast}:probe' -- never exists; see begin_writes

-- Redis deletes an empty collection. Each of these has a placeholder with an empty name, so a
-- missing key always means that data was lost.
local HASHES = { RECORDS, VALUES, LEASES }
local SORTED_SETS = { INDEX, CHANGES, DEADLINES, LOCKS, ATTACHED }
local ALL_KEYS = { HEAD, RECORDS, VALUES, LEASES, unpack(SORTED_SETS) }

local DEFAULT_WAIT_S = 60
local TTL_MAX_S = 9000000000
local RAISE_MAX = 2 ^ 53 - 2 ^ 48 -- Lua's numbers are exact up to 2^53

-- These limits keep a request from blocking the server. A unit of work is the visit of one key.
local WORK_MAX = 100000
local DELETION_WORK = 8
local BYTES_PER_WORK = 512
local LEASE_KEYS_MAX = 10000
local BATCH = 256 -- members per command, well below the limit of unpack
local EXPIRY_LEASES = 16 -- expired by any request
local OVERDUE_MAX = 500 -- expired by a request that meets them
local EXPIRY_CHANGES = 2000 -- no further lease is expired after this many deletions
local WATCH_CHANGES, WATCH_BYTES = 1000, 2 ^ 20
local POSITION_MAX, POSITION_VISITS = 200, 2000
local TRIM_CHANGES = 64 -- per request, in addition to as many as it has made
local HISTORY = { revisions = 10000, bytes = 2 ^ 26 }
local HISTORY_WHEN_FULL = { revisions = 100, bytes = 2 ^ 16 }
local HISTORY_MS = 3600 * 1000
local HISTORY_PART = 64 -- of maxmemory, so that the history displaces few keys of other users

-- From core/kv/request/error.h and core/kv/request/program.h.
local ERR = {
	KEY_NOT_FOUND = 2, COMPACTED = 7, FUTURE_REVISION = 8, LEASE_NOT_FOUND = 10,
	TTL_TOO_LARGE = 12, TOO_LARGE = 13, MALFORMED = 15, WORK_LIMIT = 35, LEASE_FULL = 36,
}
local SORT_TARGETS = { [0] = 'key', 'version', 'create', 'mod', 'value' }
local COMPARE_TARGETS = { [0] = 'version', 'create', 'mod', 'value', 'lease' }
local COMPARE_RESULTS = { [0] = 'equal', 'greater', 'less', 'not equal' }
local DESCEND = 2
local NO_LEASE = '0' -- lease IDs have 63 bits, so they stay text

local accepts_data_loss = ARGV[1] == '1' or ARGV[1] == '3'
local must_exist = ARGV[1] == '2' or ARGV[1] == '3'
local appendfsync = ARGV[2]
local call = redis.call

local head = { revision = 0 }
local now_us, now_ms
local work_left = WORK_MAX

--- Text, bytes and replies.

-- Formatting is slow, and the items of a range repeat their versions and revisions.
local text_of_number = {}

-- tostring would round a revision to 14 digits.
local function text(number)
	local digits = text_of_number[number] or string.format('%.0f', number)
	text_of_number[number] = digits
	return digits
end

local function boolean(is_true)
	return is_true and '1' or '0'
end

local function append(list, ...)
	for _, field in ipairs({ ... }) do
		list[#list + 1] = field
	end
end

-- Compare bytes, and return a negative number, zero or a positive number. The operator < would
-- use the server's locale.
local function compare(a, b)
	if a == b then
		return 0
	end
	local at, byte = 1, string.byte
	while #a - at > 64 and a:sub(at, at + 63) == b:sub(at, at + 63) do
		at = at + 64
	end
	for i = at, math.min(#a, #b) do
		local difference = byte(a, i) - byte(b, i)
		if difference ~= 0 then
			return difference
		end
	end
	return #a - #b
end

-- End the request with this reply. See `attempt`.
local function stop(reply)
	error({ reply = reply })
end

local function refuse(status, result, hint)
	stop({ status, text(head.revision), result, hint })
end

local function fail(kv_error)
	refuse('error', text(kv_error))
end

-- Call action, and return the reply with which it stopped, or nil if it returned.
local function attempt(action)
	local has_returned, thrown = pcall(action)
	if has_returned then
		return nil
	elseif type(thrown) == 'table' and thrown.reply then
		return thrown.reply
	end
	return redis.error_reply(type(thrown) == 'table' and thrown.err or tostring(thrown))
end

local function spend(work)
	work_left = work_left - work
	if work_left < 0 then
		fail(ERR.WORK_LIMIT)
	end
end

--- Reading the request.

local next_field = 3

local function take()
	next_field = next_field + 1
	return ARGV[next_field - 1] or fail(ERR.MALFORMED)
end

local function take_digits()
	return take():match('^%d+$') or fail(ERR.MALFORMED)
end

local function take_number()
	return tonumber(take_digits())
end

local function take_choice(choices)
	return choices[take_number()] or fail(ERR.MALFORMED)
end

local function take_flags()
	local flags = {}
	for letter in take():gmatch('.') do
		flags[letter] = true
	end
	return flags
end

local function take_key()
	local key = take()
	return key ~= '' and key or fail(ERR.MALFORMED)
end

-- Take a struct kv_keys. min and max are its bounds for ZRANGEBYLEX.
local function take_keys()
	local first = take_key()
	local limit = take()
	if limit == '' then
		return { first = first, is_single = true }
	elseif limit == '\0' then
		return { first = first, min = '[' .. first, max = '+' }
	end
	return { first = first, limit = limit, min = '[' .. first, max = '(' .. limit }
end

local function contains(keys, key)
	if keys.is_single then
		return key == keys.first
	end
	return compare(key, keys.first) >= 0 and (not keys.limit or compare(key, keys.limit) < 0)
end

--- Writing.

local has_written, is_memory_full = false, false

-- An ACL must not stop the script between two writes.
local function check_permissions()
	local commands = {
		{ 'HSET', HEAD, '', '' }, { 'HDEL', HEAD, '' }, { 'HGET', HEAD, '' },
		{ 'ZADD', HEAD, '0', '' }, { 'ZREM', HEAD, '' }, { 'UNLINK', HEAD },
		{ 'ZRANGEBYLEX', HEAD, '-', '+' }, { 'SET', PROBE, '' },
	}
	for _, command in ipairs(commands) do
		if not redis.acl_check_cmd(unpack(command)) then
			stop(redis.error_reply('NOPERM this user may not run ' .. command[1] ..
				' on the keys {holdfast}:*'))
		end
	end
end

-- Prepare for writes, so that none of them can fail. Redis checks its memory, disk and replicas
-- only until a script has run its first write command. These two commands change nothing: SET is
-- refused if memory is full, and UNLINK is not.
local function begin_writes()
	if has_written then
		return
	end
	check_permissions()
	local reply = redis.pcall('SET', PROBE, '', 'XX')
	if type(reply) == 'table' and reply.err then
		if not reply.err:find('^OOM') then
			stop(reply)
		end
		is_memory_full = true
		call('UNLINK', PROBE)
	end
	has_written = true
end

local function require_memory()
	begin_writes()
	if is_memory_full then
		stop(redis.error_reply('OOM the store accepts no new data while memory is full'))
	end
end

--- The head.

local HEAD_NUMBERS = {
	'format',
	'revision',
	'compacted', -- the oldest revision that can be read
	'trimmed', -- the changes of all later revisions are stored
	'history_revisions', 'history_bytes', -- the size of the history
	'failover_wait_s',
	'recovery_end_ms',
	'was_flushed', -- 1 or 2 from a loss until accept-loss; see record_loss
	'is_tolerable', -- 1 if a client that accepts data loss may ignore was_flushed
	'had_replicas', -- 1 if the store has ever been seen on a server with replication
}
-- The identity of the server that ran the last request.
local HEAD_TEXTS = { 'run_id', 'replid' }

local saved_head = {}

local function load_head()
	local numbers = call('HMGET', HEAD, unpack(HEAD_NUMBERS))
	local texts = call('HMGET', HEAD, unpack(HEAD_TEXTS))
	for i, name in ipairs(HEAD_NUMBERS) do
		saved_head[name] = numbers[i] and tonumber(numbers[i]) or nil
	end
	for i, name in ipairs(HEAD_TEXTS) do
		saved_head[name] = texts[i] or nil
	end
	for name, value in pairs(saved_head) do
		head[name] = value
	end
	if head.format and head.format ~= FORMAT then
		stop(redis.error_reply('ERR the store has format ' .. text(head.format) ..
			', but this program uses format ' .. FORMAT))
	end
end

local function save_head()
	local fields = {}
	for name, value in pairs(head) do
		if value ~= saved_head[name] then
			append(fields, name, type(value) == 'number' and text(value) or value)
		end
	end
	if #fields > 0 then
		call('HSET', HEAD, unpack(fields))
	end
end

local function set_head(name, value)
	if head[name] ~= value then
		begin_writes()
		head[name] = value
	end
end

local function recovery_ms()
	return math.max(head.recovery_end_ms - now_ms, 0)
end

local function require_no_recovery()
	if recovery_ms() > 0 then
		refuse('recovering', text(recovery_ms()))
	end
end

--- Records and the history.
--
-- A record is one version of a key: key, create, mod, version, lease, and the size of its value. A
-- record that has not been written yet also has the value. `false` stands for an absent key.

local function encode_record(r)
	if not r then
		return struct.pack('>dddI4B', 0, 0, 0, 0, 0)
	end
	return struct.pack('>dddI4Bc0', r.create, r.mod, r.version, r.size, #r.lease, r.lease)
end

-- Return the record at position `at` of bytes, and the position after it.
local function decode_record(key, bytes, at)
	local create, mod, version, size, lease, after = struct.unpack('>dddI4Bc0', bytes, at)
	return version > 0 and { key = key, create = create, mod = mod, version = version,
		size = size, lease = lease }, after
end

local function read_record(key)
	local bytes = call('HGET', RECORDS, key)
	return bytes and (decode_record(key, bytes, 1))
end

local function value_field(record)
	return struct.pack('>dc0', record.mod, record.key)
end

-- Give the first `count` records their values. A command for each would cost more than its work.
local function load_values(records, count)
	for first = 1, count, BATCH do
		local lacking, fields, size, bytes = {}, {}, 0, 0
		local last = math.min(first + BATCH - 1, count)
		for i = first, last do
			local record = records[i]
			bytes = bytes + record.size
			if not record.value then
				size = size + 1
				lacking[size], fields[size] = record, value_field(record)
			end
		end
		spend(last - first + 1 + bytes / BYTES_PER_WORK)
		local values = size > 0 and call('HMGET', VALUES, unpack(fields))
		for i, record in ipairs(lacking) do
			record.value = values[i]
		end
	end
end

local function value_of(record)
	load_values({ record }, 1)
	return record.value
end

-- Append the first `count` records as items.
local function append_items(list, records, count, is_key_only)
	local at = #list
	if not is_key_only then
		load_values(records, count)
	end
	for i = 1, count do
		local record = records[i]
		list[at + 1] = record.key
		list[at + 2] = is_key_only and '' or record.value
		list[at + 3] = text(record.create)
		list[at + 4] = text(record.mod)
		list[at + 5] = text(record.version)
		list[at + 6] = record.lease
		at = at + 6
	end
end

local function append_item(list, record)
	append_items(list, { record }, 1)
end

-- Return an iterator over the members of a sorted set from min to max, which reads in batches.
local function members(set, min, max)
	local batch, i, size = {}, 0, 0
	return function()
		if i == size then
			size = math.min(4 * size + 4, BATCH)
			batch, i = call('ZRANGEBYLEX', set, min, max, 'LIMIT', 0, size), 0
			min = batch[size] and '(' .. batch[size]
		end
		i = i + 1
		return batch[i]
	end
end

local function changes_from(revision)
	return members(CHANGES, '[' .. struct.pack('>d', revision), '+')
end

-- Return the revision of a change, its number within the revision, its key, and the position of
-- its records.
local function decode_change(change)
	return struct.unpack('>dI4I4c0', change)
end

-- Return the records before and after a change.
local function records_of(change, key, at)
	local before, rest = decode_record(key, change, at)
	return before, (decode_record(key, change, rest))
end

local function age_ms_of(change)
	return now_ms - struct.unpack('>d', change:sub(-8))
end

local function move_attachment(key, before, after)
	local from, to = before and before.lease or NO_LEASE, after and after.lease or NO_LEASE
	if from ~= to and from ~= NO_LEASE then
		call('ZREM', ATTACHED, from .. ':' .. key)
	end
	if from ~= to and to ~= NO_LEASE then
		call('ZADD', ATTACHED, '0', to .. ':' .. key)
	end
end

-- Write one change of head.revision. The old value stays in VALUES until the change is trimmed.
local function write_change(number, key, before, after)
	local change = struct.pack('>dI4I4c0', head.revision, number, #key, key) ..
		encode_record(before) .. encode_record(after) .. struct.pack('>d', now_ms)
	call('ZADD', CHANGES, '0', change)
	head.history_bytes = head.history_bytes + #change + (before and before.size or 0)
	move_attachment(key, before, after)
	if not after then
		call('HDEL', RECORDS, key)
		call('ZREM', INDEX, key)
		return
	end
	call('HSET', RECORDS, key, encode_record(after))
	call('HSET', VALUES, value_field(after), after.value)
	if not before then
		call('ZADD', INDEX, '0', key)
	end
end

local changes_written = 0

-- Write a list of { key, before, after } as the next revision, unless it is empty.
local function write_revision(changes)
	if #changes == 0 then
		return
	end
	begin_writes()
	head.revision = head.revision + 1
	head.history_revisions = head.history_revisions + 1
	for number, change in ipairs(changes) do
		write_change(number, change.key, change.before, change.after)
	end
	changes_written = changes_written + #changes
end

-- A read needs only the changes after its revision, so the revision of this change stays readable.
local function drop_change(change)
	local revision, number, key, at = decode_change(change)
	local before = decode_record(key, change, at)
	call('ZREM', CHANGES, change)
	if before then
		call('HDEL', VALUES, value_field(before))
	end
	head.history_bytes = head.history_bytes - #change - (before and before.size or 0)
	head.history_revisions = head.history_revisions - (number == 1 and 1 or 0)
	head.trimmed = revision
	head.compacted = math.max(head.compacted, revision)
end

-- Drop some of the changes that are compacted or exceed the limits of the history.
local function trim_history()
	local limit = is_memory_full and HISTORY_WHEN_FULL or HISTORY
	local left = TRIM_CHANGES + changes_written
	for change in changes_from(0) do
		local revision = decode_change(change)
		local fits = head.history_revisions <= limit.revisions and
			head.history_bytes <= limit.bytes and age_ms_of(change) <= HISTORY_MS
		if left == 0 or (fits and revision >= head.compacted and revision > head.trimmed) then
			break
		end
		drop_change(change)
		left = left - 1
	end
end

--- Leases.
--
-- Every request first expires a few leases. If more are overdue than that, a request notes those
-- that it meets. They are then expired, and the request is planned again; see `execute`.

local has_backlog = false
local overdue, is_overdue_by_id, overdue_visits = {}, {}, 0

local function try_again()
	return redis.error_reply('TRYAGAIN the store is removing expired keys')
end

local function is_overdue(lease)
	if not has_backlog or lease == NO_LEASE then
		return false
	end
	if is_overdue_by_id[lease] == nil then
		local deadline = call('ZSCORE', DEADLINES, lease)
		is_overdue_by_id[lease] = deadline and tonumber(deadline) <= now_ms
		if is_overdue_by_id[lease] then
			append(overdue, lease)
		end
	end
	overdue_visits = overdue_visits + (is_overdue_by_id[lease] and 1 or 0)
	if #overdue == OVERDUE_MAX or overdue_visits == EXPIRY_CHANGES then
		stop(try_again())
	end
	return is_overdue_by_id[lease]
end

-- Return the TTL of a lease as text, or false if the lease does not exist.
local function ttl_of(lease)
	return not is_overdue(lease) and call('HGET', LEASES, lease)
end

local function attached_bounds(lease)
	return '[' .. lease .. ':', '(' .. lease .. ';'
end

local function start_ttl(lease, ttl_s)
	begin_writes()
	call('ZADD', DEADLINES, text(now_ms + 1000 * ttl_s), lease)
end

-- Remove a lease, and delete its keys in one revision.
local function end_lease(lease)
	local changes = {}
	for member in members(ATTACHED, attached_bounds(lease)) do
		local key = member:sub(#lease + 2)
		append(changes, { key = key, before = read_record(key), after = false })
	end
	begin_writes()
	write_revision(changes)
	call('HDEL', LEASES, lease)
	call('ZREM', DEADLINES, lease)
	call('ZREM', LOCKS, lease)
end

-- End the first leases of a list, up to count and EXPIRY_CHANGES. Return whether any are left.
local function end_leases(leases, count)
	local changes_max = changes_written + EXPIRY_CHANGES
	for i, lease in ipairs(leases) do
		if i > count or changes_written >= changes_max then
			return true
		end
		end_lease(lease)
	end
	return false
end

-- No lease expires during recovery, because its last renewals may have been lost.
local function expire_leases()
	if recovery_ms() == 0 then
		local leases = call('ZRANGEBYSCORE', DEADLINES, '-inf', text(now_ms), 'LIMIT', 0,
			EXPIRY_LEASES + 1)
		has_backlog = end_leases(leases, EXPIRY_LEASES)
	end
end

--- Views.
--
-- A view is the stored keys with some of them replaced. `replaced` maps a key to its record in the
-- view or to false. A program sees its own changes through a view, and a read of an old revision
-- sees the records that later changes have superseded.

local function present_view()
	return { replaced = {}, is_present = true }
end

local function past_view(keys, revision)
	local replaced = {}
	for change in changes_from(revision + 1) do
		local _, _, key, at = decode_change(change)
		spend(1 + #key / BYTES_PER_WORK)
		if replaced[key] == nil and contains(keys, key) then
			replaced[key] = decode_record(key, change, at)
		end
	end
	return { replaced = replaced }
end

local function is_visible(view, record)
	return record and not (view.is_present and is_overdue(record.lease))
end

local function find(view, key)
	local record = view.replaced[key]
	if record == nil then
		record = read_record(key)
	end
	return is_visible(view, record) and record
end

-- Return an iterator over the stored records of a range, except those that the view replaces.
local function stored_records(view, keys, is_reverse)
	local command, from, to = 'ZRANGEBYLEX', keys.min, keys.max
	local names, records, i, size = {}, {}, 0, 0
	if is_reverse then
		command, from, to = 'ZREVRANGEBYLEX', keys.max, keys.min
	end
	return function()
		repeat
			if i == size then
				size = math.min(4 * size + 4, BATCH)
				names, i = call(command, INDEX, from, to, 'LIMIT', 0, size), 0
				records = names[1] and call('HMGET', RECORDS, unpack(names))
				from = names[size] and '(' .. names[size]
			end
			i = i + 1
			if not names[i] then
				return nil
			end
			spend(1 + #names[i] / BYTES_PER_WORK)
		until view.replaced[names[i]] == nil
		return (decode_record(names[i], records[i], 1))
	end
end

-- Return the view's own records in a range, sorted so that the last is the first to visit.
local function replacing_records(view, keys, precedes)
	local records = {}
	for key, record in pairs(view.replaced) do
		spend(1)
		if record and contains(keys, key) then
			append(records, record)
		end
	end
	table.sort(records, function(a, b)
		spend(1)
		return precedes(b, a)
	end)
	return records
end

-- Call visit for each record of a range in key order, until it returns true.
local function scan(view, keys, is_reverse, visit)
	if keys.is_single then
		local record = find(view, keys.first)
		return record and visit(record)
	end
	local function precedes(a, b)
		return compare(a.key, b.key) * (is_reverse and -1 or 1) < 0
	end
	local own = replacing_records(view, keys, precedes)
	local next_stored = stored_records(view, keys, is_reverse)
	local stored = next_stored()
	while stored or #own > 0 do
		local record = stored
		if #own > 0 and (not stored or precedes(own[#own], stored)) then
			record = table.remove(own)
		else
			stored = next_stored()
		end
		if is_visible(view, record) and visit(record) then
			return
		end
	end
end

-- Count the keys of a range. The index does that without a scan, unless it has overdue keys.
local function count_keys(view, keys)
	local count = 0
	if keys.is_single or (view.is_present and has_backlog) then
		scan(view, keys, false, function()
			count = count + 1
		end)
		return count
	end
	for key, record in pairs(view.replaced) do
		spend(1)
		if contains(keys, key) then
			count = count + (record and 1 or 0) - (read_record(key) and 1 or 0)
		end
	end
	return count + call('ZLEXCOUNT', INDEX, keys.min, keys.max)
end

--- Conditions.

local function take_condition()
	local condition = { keys = take_keys() }
	condition.target = take_choice(COMPARE_TARGETS)
	condition.result = take_choice(COMPARE_RESULTS)
	condition.operand = take()
	if condition.target ~= 'value' and not condition.operand:find('^%-?%d+$') then
		fail(ERR.MALFORMED)
	end
	return condition
end

-- Compare a number that is not negative with an operand. Both are text, because they may not fit
-- in a Lua number.
local function compare_decimal(digits, operand)
	if operand:sub(1, 1) == '-' then
		return 1
	end
	return #digits ~= #operand and #digits - #operand or compare(digits, operand)
end

local function satisfies(condition, order)
	local found = order == 0 and 'equal' or order > 0 and 'greater' or 'less'
	return condition.result == found or (condition.result == 'not equal' and order ~= 0)
end

local function holds_for(condition, record)
	local target, operand = condition.target, condition.operand
	if target == 'value' then
		return satisfies(condition, compare(value_of(record), operand))
	end
	local digits = target == 'lease' and record.lease or text(record[target])
	return satisfies(condition, compare_decimal(digits, operand))
end

-- In a range without keys, numbers count as 0 and a comparison of values is false.
local function holds(condition)
	local result = condition.target ~= 'value' and
		satisfies(condition, compare_decimal('0', condition.operand))
	scan(present_view(), condition.keys, false, function(record)
		result = holds_for(condition, record)
		return not result
	end)
	return result
end

--- Ranges.

local function is_within(number, min, max)
	return number >= min and (max == 0 or number <= max)
end

-- Sort records, which are in key order, by another target. Ties stay in key order.
local function sort_records(records, target, is_descending)
	local sign = is_descending and -1 or 1
	for rank, record in ipairs(records) do
		record.rank = rank
	end
	if target == 'value' then
		load_values(records, #records)
	end
	table.sort(records, function(a, b)
		local order
		if target == 'value' then
			spend(1 + math.min(a.size, b.size) / BYTES_PER_WORK)
			order = compare(a.value, b.value)
		else
			spend(0.1)
			order = a[target] - b[target]
		end
		return order * sign < 0 or (order == 0 and a.rank < b.rank)
	end)
end

-- Return the records that pass the filters in their final order, and the number of keys visited.
-- In key order, the scan ends with the first record beyond the limit.
local function select_records(view, range)
	local records, size, count = {}, 0, 0
	local is_by_key = range.target == 'key'
	scan(view, range.keys, is_by_key and range.is_descending, function(record)
		count = count + 1
		if is_within(record.mod, range.min_mod, range.max_mod) and
			is_within(record.create, range.min_create, range.max_create) then
			size = size + 1
			records[size] = record
		end
		return is_by_key and range.limit > 0 and size > range.limit
	end)
	if not is_by_key then
		sort_records(records, range.target, range.is_descending)
	end
	return records, count
end

--- Programs.
--
-- Each function in `instructions` takes the fields of an instruction and checks it against the
-- initial state. It returns a step, which the second pass calls with the plan: the view, the list
-- of changes and the results so far.

local instructions = {}
local PROGRAM_START = 4 -- the index in ARGV of the verb

local function take_position()
	local index = PROGRAM_START + take_number()
	return index >= next_field and index <= #ARGV + 1 and index or fail(ERR.MALFORMED)
end

local function revision_of(plan)
	return text(head.revision + (#plan.changes > 0 and 1 or 0))
end

local function add_change(plan, key, before, after)
	append(plan.changes, { key = key, before = before, after = after })
	plan.view.replaced[key] = after
end

instructions['if'] = function()
	local count = take_number()
	local otherwise = take_position()
	local has_succeeded = true
	for _ = 1, count do
		local condition = take_condition()
		has_succeeded = has_succeeded and holds(condition)
	end
	if not has_succeeded then
		next_field = otherwise
	end
	return function(plan)
		append(plan.results, boolean(has_succeeded))
	end
end

instructions['goto'] = function()
	next_field = take_position()
	return function() end
end

local function take_range()
	local range = { keys = take_keys() }
	range.revision = take_number()
	range.limit = take_number()
	range.is_descending = take_number() == DESCEND
	range.target = take_choice(SORT_TARGETS)
	range.flags = take_flags()
	for _, bound in ipairs({ 'min_mod', 'max_mod', 'min_create', 'max_create' }) do
		range[bound] = take_number()
	end
	return range
end

local function read_range(plan, range)
	local view = range.revision == 0 and plan.view or past_view(range.keys, range.revision)
	if range.flags.c then
		local count = count_keys(view, range.keys)
		append(plan.results, revision_of(plan), text(count), '0', '0')
		return
	end
	local records, count = select_records(view, range)
	local has_more = range.limit > 0 and #records > range.limit
	local item_count = has_more and range.limit or #records
	if has_more and not has_backlog then
		count = count_keys(view, range.keys)
	end
	append(plan.results, revision_of(plan), text(count), boolean(has_more), text(item_count))
	spend(2 * item_count)
	append_items(plan.results, records, item_count, range.flags.k)
end

function instructions.range()
	local range = take_range()
	if range.revision > head.revision then
		fail(ERR.FUTURE_REVISION)
	elseif range.revision ~= 0 and range.revision < head.compacted then
		fail(ERR.COMPACTED)
	end
	return function(plan)
		read_range(plan, range)
	end
end

local function check_attachment(lease, before)
	if not ttl_of(lease) then
		fail(ERR.LEASE_NOT_FOUND)
	elseif not (before and before.lease == lease) and
		call('ZLEXCOUNT', ATTACHED, attached_bounds(lease)) >= LEASE_KEYS_MAX then
		fail(ERR.LEASE_FULL)
	end
end

-- No other instruction of a program may change the key of a put, so `before` stays valid.
function instructions.put()
	local key = take_key()
	local value = take()
	local lease = take_digits()
	local flags = take_flags()
	local before = find(present_view(), key)
	if lease ~= NO_LEASE then
		check_attachment(lease, before)
	end
	if (flags.v or flags.l) and not before then
		fail(ERR.KEY_NOT_FOUND)
	end
	return function(plan)
		-- The grant may have survived a failover that lost the entry of the lock's holder.
		if not before and recovery_ms() > 0 and call('ZSCORE', LOCKS, lease) then
			require_no_recovery()
		end
		value = flags.v and value_of(before) or value
		add_change(plan, key, before, {
			key = key, value = value, size = #value, mod = head.revision + 1,
			create = before and before.create or head.revision + 1,
			version = before and before.version + 1 or 1,
			lease = flags.l and before.lease or lease,
		})
		plan.needs_memory = true
		append(plan.results, revision_of(plan), boolean(flags.p and before))
		if flags.p and before then
			append_item(plan.results, before)
		end
	end
end

function instructions.delete()
	local keys = take_keys()
	local flags = take_flags()
	return function(plan)
		local records = {}
		scan(plan.view, keys, false, function(record)
			spend(DELETION_WORK)
			records[#records + 1] = record
		end)
		for _, record in ipairs(records) do
			add_change(plan, record.key, record, false)
		end
		local item_count = flags.p and #records or 0
		append(plan.results, revision_of(plan), text(#records), text(item_count))
		append_items(plan.results, records, item_count)
	end
end

--- The server.

-- INFO takes constant time for these sections.
local info

local function info_field(name)
	local _, colon = info:find('\n' .. name .. ':', 1, true)
	return colon and info:match('^[^\r]*', colon + 1)
end

-- After CONFIG SET appendonly yes, the file exists only once a rewrite has succeeded. Redis keeps
-- retrying a rewrite that fails, and meanwhile acknowledges writes that even a clean restart loses.
local function has_failed_to_create_aof()
	local is_retrying = info_field('aof_rewrite_scheduled') == '1' or
		info_field('aof_rewrite_in_progress') == '1'
	return is_retrying and info_field('aof_last_bgrewrite_status') == 'err' and
		info_field('aof_base_size') == '0'
end

local function has_aof()
	return info_field('aof_enabled') == '1' and not has_failed_to_create_aof()
end

-- The volatile policies evict only keys with a Redis TTL, which the store never sets.
local function can_evict()
	return info_field('maxmemory') ~= '0' and info_field('maxmemory_policy'):find('^allkeys')
end

-- Return whether one of these commands has run since the server started.
local function has_run(...)
	local statistics = call('INFO', 'commandstats')
	for _, command in ipairs({ ... }) do
		if statistics:find('\ncmdstat_' .. command .. ':calls=[1-9]') then
			return true
		end
	end
	return false
end

-- A promotion keeps the previous replication ID, but only for as long as the server has a backlog.
local function has_previous_replid()
	return info_field('master_replid2'):find('[^0]')
end

local function was_promoted()
	return has_previous_replid() or has_run('replicaof', 'slaveof')
end

-- Return whether the server has a replica, or has had one recently. The backlog outlives the
-- connection of a replica, by an hour with the default configuration.
local function has_replicas()
	if info_field('connected_slaves') == '0' and info_field('repl_backlog_active') ~= '1' then
		return false
	elseif info:find(',state=online,', 1, true) then
		return true
	end
	-- A backup with redis-cli --rdb also creates a backlog. It sends SYNC, and replicas PSYNC.
	local has_only_backups = has_run('sync') and not has_run('psync') and not was_promoted()
	return not has_only_backups
end

-- Return a time that is not before the server's start. The uptime may be up to a second too high.
local function started_ms()
	return now_ms - 1000 * math.max(tonumber(info_field('uptime_in_seconds')) - 1, 0)
end

-- Return the reasons for which the server may lose the whole store.
local function dangers()
	local reasons = {}
	if can_evict() then
		append(reasons, 'the server may evict keys (maxmemory-policy is ' ..
			info_field('maxmemory_policy') .. ')')
	end
	if has_failed_to_create_aof() then
		append(reasons, 'the server has failed to create its append-only file, ' ..
			'so it forgets writes when it restarts')
	elseif not has_aof() then
		append(reasons, 'the server forgets writes when it restarts (appendonly is no)')
	end
	return reasons
end

local function check_server()
	if not redis.REDIS_VERSION_NUM then
		info = call('INFO', 'server')
		stop(redis.error_reply('ERR holdfast needs Redis 7.0 or later, but the ' ..
			'server has version ' .. info_field('redis_version')))
	end
	info = call('INFO', 'server', 'memory', 'persistence', 'replication')
	if info_field('role') ~= 'master' then
		stop(redis.error_reply('READONLY the server is a replica'))
	end
	local share = tonumber(info_field('maxmemory')) / HISTORY_PART
	if share > 0 and share < HISTORY.bytes then
		HISTORY.bytes = math.max(share, HISTORY_WHEN_FULL.bytes)
	end
	if accepts_data_loss then
		return
	elseif can_evict() then
		refuse('unsafe', dangers()[1],
			'use a server that is not a cache, because without eviction this one ' ..
			'would refuse the writes of all its applications when full')
	elseif has_failed_to_create_aof() then
		refuse('unsafe', dangers()[1],
			'do not restart the server, which would erase its data: ' ..
			'remove the cause that its log shows, and run BGREWRITEAOF')
	elseif not has_aof() then
		refuse('unsafe', dangers()[1],
			'on the running server, run CONFIG SET appendonly yes, ' ..
			'CONFIG SET appendfsync always and CONFIG REWRITE, ' ..
			'which slows the writes of all its applications ' ..
			'(a restart to turn on appendonly erases the existing data)')
	end
end

--- Failover. See holdfast-stores(7).

-- Move the revision above all that any earlier server can have given out. The formula is that of
-- core/kv/clock_revision.h.
local function leap(seen)
	local clock_revision = math.floor((now_us - 1767225600e6) / 10)
	begin_writes()
	head.revision = math.max(clock_revision, head.revision, seen) + 1
end

-- Grant no lock until those that were held at since_ms have expired.
local function begin_recovery(since_ms)
	local end_ms = since_ms + 1000 * head.failover_wait_s
	head.compacted = head.revision
	head.recovery_end_ms = math.max(head.recovery_end_ms, end_ms)
end

local function has_loss()
	return (head.was_flushed or 0) > 0
end

-- Record a loss other than a flush, for all clients that do not accept data loss. Clients of
-- 1.0.0-rc.11 ignore is_tolerable, and stop only if was_flushed is 1. They are assumed to have the
-- same accept_data_loss as this client.
local function record_loss()
	if not has_loss() then
		head.is_tolerable = 1
	end
	if head.was_flushed ~= 1 then
		head.was_flushed = accepts_data_loss and 2 or 1
	end
end

local function has_evicted()
	return can_evict() and call('INFO', 'stats'):find('\nevicted_keys:[1-9]')
end

-- Return the latest time at which the server may have lost an earlier store, or nil if there is no
-- sign of one.
local function time_of_loss(seen, has_remains)
	if has_remains or seen > 0 or was_promoted() or has_run('flushall', 'flushdb') or
		has_evicted() then
		return now_ms
	end
	return not has_aof() and started_ms() or nil
end

-- Create an empty store, and discard the remains of an earlier one. If those include the head, its
-- revision and settings are kept.
local function create_store(seen, has_remains)
	local lost_ms = time_of_loss(seen, has_remains)
	leap(seen)
	call('UNLINK', unpack(ALL_KEYS))
	for _, key in ipairs(HASHES) do
		call('HSET', key, '', '')
	end
	for _, key in ipairs(SORTED_SETS) do
		call('ZADD', key, key == DEADLINES and '+inf' or '0', '')
	end
	saved_head = {}
	head.format, head.compacted, head.trimmed = FORMAT, 0, 0
	head.history_revisions, head.history_bytes = 0, 0
	head.failover_wait_s = head.failover_wait_s or DEFAULT_WAIT_S
	head.recovery_end_ms = head.recovery_end_ms or 0
	head.had_replicas = head.had_replicas or 0
	if not has_remains and has_run('flushall', 'flushdb') then
		head.was_flushed = 1
	elseif has_remains or seen > 0 then
		record_loss()
	end
	if lost_ms then
		begin_recovery(lost_ms)
	end
end

-- Handle a server that has restarted, or is another one, or has lost a revision that the client
-- has seen. The replication ID also changes when the first replica connects, which loses nothing.
local function handle_new_identity(seen)
	local is_other_process = head.run_id ~= info_field('run_id')
	local has_lost = seen > head.revision
	local may_have_lost = has_lost or is_other_process or was_promoted()
	-- The same process may have been a replica since the last request, and been promoted again.
	local is_new_primary = is_other_process and was_promoted() or
		head.replid ~= info_field('master_replid') and has_previous_replid()
	leap(seen)
	if has_lost or is_new_primary then -- replication is asynchronous
		record_loss()
	end
	if may_have_lost then
		begin_recovery(now_ms)
	end
end

-- Record the server's identity, and whether a failover is possible.
local function record_server()
	set_head('run_id', info_field('run_id'))
	set_head('replid', info_field('master_replid'))
	if head.had_replicas ~= 1 and has_replicas() then
		set_head('had_replicas', 1)
	end
end

local function open_store(seen)
	local key_count = call('EXISTS', unpack(ALL_KEYS))
	load_head()
	if key_count > 0 and key_count < #ALL_KEYS and not accepts_data_loss then
		refuse('unsafe', 'some of the keys {holdfast}:* have been evicted or deleted')
	elseif key_count < #ALL_KEYS and must_exist then
		stop(redis.error_reply('NOSTORE the store does not exist'))
	elseif key_count < #ALL_KEYS then
		create_store(seen, key_count > 0)
	elseif seen > head.revision or head.run_id ~= info_field('run_id') or
		head.replid ~= info_field('master_replid') then
		handle_new_identity(seen)
	end
	record_server()
end

--- Verbs.
--
-- A verb takes its fields, appends its results, and writes nothing. If the request changes the
-- store, the verb returns a function that does so.

local verbs = {}

function verbs.run(results)
	local plan = { view = present_view(), changes = {}, results = results }
	local steps = {}
	while next_field <= #ARGV do
		local instruction = instructions[take()] or fail(ERR.MALFORMED)
		append(steps, instruction())
	end
	for _, step in ipairs(steps) do
		step(plan)
	end
	return function()
		if plan.needs_memory then
			require_memory()
		end
		write_revision(plan.changes)
	end
end

local function renewal(lease, ttl)
	return ttl and function()
		start_ttl(lease, tonumber(ttl))
	end
end

-- A server that loses the whole store also loses a raised failover wait.
local function lock_ttl_limit_s()
	if #dangers() > 0 then
		return math.min(head.failover_wait_s, DEFAULT_WAIT_S)
	end
	return head.failover_wait_s
end

function verbs.grant()
	local lease = take_digits()
	local ttl_s = take_number()
	local kind = take()
	local is_lock = kind == 'lock' or kind == 'held'
	if lease == NO_LEASE then
		fail(ERR.LEASE_NOT_FOUND)
	elseif ttl_s > TTL_MAX_S then
		fail(ERR.TTL_TOO_LARGE)
	elseif is_lock and ttl_s > lock_ttl_limit_s() then
		refuse('ttl', text(lock_ttl_limit_s()))
	elseif kind ~= 'keys' and kind ~= 'held' then
		require_no_recovery()
	end
	return renewal(lease, ttl_of(lease)) or function()
		require_memory()
		call('HSET', LEASES, lease, text(ttl_s))
		start_ttl(lease, ttl_s)
		if is_lock then
			call('ZADD', LOCKS, text(ttl_s), lease)
		end
	end
end

function verbs.renew(results)
	local lease = take_digits()
	local ttl = ttl_of(lease)
	append(results, ttl or '0')
	return renewal(lease, ttl)
end

-- Return the TTL of a lease, unless only a recovery period keeps the lease from expiring.
local function confirmed_ttl(lease)
	local ttl = ttl_of(lease)
	if ttl and tonumber(call('ZSCORE', DEADLINES, lease)) <= now_ms then
		require_no_recovery()
	end
	return ttl
end

function verbs.confirm(results)
	append(results, confirmed_ttl(take_digits()) or '0')
end

function verbs.extend(results)
	local lease = take_digits()
	local ttl = confirmed_ttl(lease)
	append(results, ttl or '0')
	return renewal(lease, ttl)
end

function verbs.revoke()
	local lease = take_digits()
	if not ttl_of(lease) then
		fail(ERR.LEASE_NOT_FOUND)
	end
	return function()
		end_lease(lease)
	end
end

function verbs.remaining(results)
	local lease = take_digits()
	local ttl = ttl_of(lease) or fail(ERR.LEASE_NOT_FOUND)
	local left_ms = tonumber(call('ZSCORE', DEADLINES, lease)) - now_ms
	append(results, ttl, text(math.max(left_ms, recovery_ms())))
end

function verbs.compact()
	local revision = take_number()
	if revision <= head.compacted then
		fail(ERR.COMPACTED)
	elseif revision > head.revision then
		fail(ERR.FUTURE_REVISION)
	end
	return function()
		set_head('compacted', revision)
	end
end

function verbs.raise()
	local revision = take_number()
	if revision > RAISE_MAX then
		fail(ERR.TOO_LARGE)
	end
	return function()
		set_head('revision', math.max(head.revision, revision))
	end
end

verbs['set-wait'] = function()
	local wait_s = take_number()
	if wait_s > TTL_MAX_S then
		fail(ERR.TTL_TOO_LARGE)
	end
	local longer = call('ZREVRANGEBYSCORE', LOCKS, '+inf', '(' .. text(wait_s), 'LIMIT', 0,
		OVERDUE_MAX)
	for _, lease in ipairs(longer) do
		local ttl = ttl_of(lease)
		if ttl then
			refuse('ttl', ttl)
		end
	end
	return function()
		set_head('failover_wait_s', wait_s)
	end
end

verbs['end-recovery'] = function()
	local left_s = take_number()
	local revision = take_number()
	if 1000 * left_s >= recovery_ms() then
		return nil
	end
	-- Every recovery period compacts the history, so the request may be for an earlier one.
	if revision < head.compacted then
		fail(ERR.COMPACTED)
	end
	local longer = call('ZREVRANGEBYSCORE', LOCKS, '+inf', '(' .. text(left_s))
	for _, lease in ipairs(longer) do
		-- Such a lock must not expire early, because its renewals may have been lost. It
		-- must not get a new deadline either, because it may have had another holder since.
		if tonumber(call('ZSCORE', DEADLINES, lease)) <= now_ms then
			refuse('ttl', ttl_of(lease))
		end
	end
	return function()
		begin_writes()
		-- The rest of the period would have made up for any renewals that were lost.
		for _, lease in ipairs(longer) do
			local kept_ms = math.min(1000 * tonumber(ttl_of(lease)), recovery_ms())
			call('ZADD', DEADLINES, 'GT', text(now_ms + kept_ms), lease)
		end
		set_head('recovery_end_ms', now_ms + 1000 * left_s)
	end
end

verbs['accept-loss'] = function()
	local revision = take_number()
	-- Every loss compacts the history, so this refuses a request from before the latest one.
	if has_loss() and revision < head.compacted then
		fail(ERR.COMPACTED)
	end
	return function()
		set_head('was_flushed', 0)
	end
end

-- Append the event of a change, and return the size of its keys and values.
local function append_event(events, change, wants_previous)
	local revision, _, key, at = decode_change(change)
	local before, after = records_of(change, key, at)
	local previous = wants_previous and revision > head.compacted and before
	append(events, boolean(not after), boolean(previous))
	if after then
		append_item(events, after)
	else
		append(events, key, '', '0', text(revision), '0', NO_LEASE)
	end
	if previous then
		append_item(events, previous)
	end
	return #key + (after and after.size or 0) + (previous and #key + previous.size or 0)
end

-- Append the events of whole revisions. Return their number and the next revision to read.
local function append_events(events, keys, from, wants_previous)
	local count, visits, bytes = 0, 0, 0
	for change in changes_from(from) do
		local revision, number, key = decode_change(change)
		if number == 1 and (visits >= WATCH_CHANGES or bytes >= WATCH_BYTES) then
			return count, revision
		end
		visits = visits + 1
		if contains(keys, key) then
			count = count + 1
			bytes = bytes + append_event(events, change, wants_previous)
		end
	end
	return count, math.max(from, head.revision + 1)
end

-- Take the queue of a watch, and return the number of keys that are ahead of the client.
local function take_queue_position()
	if ARGV[next_field + 2] == '0' then
		return 0
	end
	local queue = take_keys()
	local revision = take_number()
	local position, visits = 0, 0
	scan(present_view(), queue, false, function(record)
		visits = visits + 1
		position = position + (record.create < revision and 1 or 0)
		return position == POSITION_MAX or visits == POSITION_VISITS
	end)
	return position
end

function verbs.watch(results)
	local keys = take_keys()
	local from_digits = take_digits()
	local from = tonumber(from_digits) -- rounded if it is above 2^53
	local flags = take_flags()
	if from ~= 0 and (from < head.compacted or from <= head.trimmed) then
		fail(ERR.COMPACTED)
	end
	-- Meet the first watched key, so that its expiry does not wait for the whole backlog.
	if has_backlog then
		scan(present_view(), keys, false, function()
			return true
		end)
	end
	local at = #results
	append(results, '', text(take_queue_position()), '')
	local count, next_revision =
		append_events(results, keys, from == 0 and head.revision + 1 or from, flags.p)
	results[at + 1] = next_revision == from and from_digits or text(next_revision)
	results[at + 3] = text(count)
end

-- Return the reasons for which an acknowledged write can be lost.
local function loss_warnings()
	local warnings = dangers()
	if head.had_replicas == 1 or ARGV[next_field] == 'sentinel' then
		append(warnings, 'the server has had replicas or has sentinels, and a failover ' ..
			'can lose writes because replication is asynchronous')
	end
	if has_aof() and appendfsync == 'not-on-rewrite' then
		append(warnings, 'no-appendfsync-on-rewrite is yes, ' ..
			'so a power failure may lose writes')
	elseif has_aof() and appendfsync ~= 'always' then
		append(warnings, (appendfsync == 'unknown' and 'appendfsync cannot be read' or
			'appendfsync is ' .. appendfsync) .. ', so a power failure may lose writes')
	end
	if #warnings == 0 and accepts_data_loss then
		append(warnings, 'accept_data_loss allows the server to evict or forget keys')
	end
	return warnings
end

-- Append the replication offset, and the lowest one of the replicas unless none is connected.
local function append_offsets(results)
	local lowest
	for offset in info:gmatch('\nslave%d+:[^\r]*,offset=(%d+)') do
		lowest = math.min(lowest or math.huge, tonumber(offset))
	end
	if lowest then
		append(results, 'written', info_field('master_repl_offset'))
		append(results, 'replicated', text(lowest))
	elseif head.had_replicas == 0 and ARGV[next_field] ~= 'sentinel' then
		append(results, 'replicated', '0')
	end
end

function verbs.inspect(results)
	append_offsets(results)
	local warnings, valkey = loss_warnings(), info_field('valkey_version')
	append(results, 'version', valkey and 'Valkey ' .. valkey or info_field('redis_version'),
		'failover_wait_s', text(head.failover_wait_s), 'recovery_ms', text(recovery_ms()),
		'can_lose', boolean(#warnings > 0))
	if #dangers() > 0 then
		append(results, 'ttl_max_s', text(DEFAULT_WAIT_S))
	end
	if has_replicas() and not info_field('min_slaves_good_slaves') then
		append(warnings, 'min-replicas-to-write is 0, so a primary that is cut off ' ..
			'by the network keeps granting locks after a failover')
	end
	for _, warning in ipairs(warnings) do
		append(results, 'warning', warning)
	end
end

--- The request.

local function append_notices(reply, verb)
	local has_notices = verb == verbs.run or verb == verbs.renew
	if has_notices and recovery_ms() > 0 then
		append(reply, 'recovering', text(recovery_ms()))
	end
	local is_tolerated = accepts_data_loss and head.is_tolerable == 1
	if (has_notices or verb == verbs.inspect) and has_loss() and not is_tolerated then
		append(reply, 'lost', 'the server has run FLUSHDB or FLUSHALL, was promoted ' ..
			'from a replica, or lacks earlier writes, so the store may have lost ' ..
			'data, unless it is new')
	end
end

-- Plan and apply the request. A plan that has met overdue leases is discarded, whatever its result.
local function execute(verb)
	local first_field = next_field
	for _ = 1, 2 do
		local reply, apply = { 'ok', '' }, nil
		next_field, work_left = first_field, WORK_MAX
		overdue, is_overdue_by_id, overdue_visits = {}, {}, 0
		local refusal = attempt(function()
			apply = verb(reply)
		end)
		if #overdue == 0 then
			if apply then
				apply()
			end
			reply[2] = text(head.revision)
			append_notices(reply, verb)
			return refusal or reply
		end
		end_leases(overdue, OVERDUE_MAX)
	end
	return try_again()
end

local function serve()
	check_server()
	local seen = take_number()
	local verb = verbs[take()] or fail(ERR.MALFORMED)
	if seen >= 2 ^ 53 then
		fail(ERR.MALFORMED)
	elseif verb == verbs.inspect and has_aof() and appendfsync == '' then
		stop({ 'need-appendfsync' })
	end
	local time = call('TIME')
	now_us = time[1] * 1000000 + time[2]
	now_ms = math.floor(now_us / 1000)
	open_store(seen)
	expire_leases()
	stop(execute(verb))
end

local reply = attempt(serve)
-- A refused request may still have expired leases or detected a failover.
if has_written then
	trim_history()
	save_head()
end
return reply
