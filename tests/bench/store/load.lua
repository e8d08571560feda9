-- A wrk script that loads the JSON API of etcd:  wrk ... -s load.lua URL -- KIND FIRST COUNT
--
-- KIND is one of:
--   put    write 256 bytes to the keys FIRST to FIRST + COUNT - 1, in rotation
--   fill   write each of these keys once, and then only read
--   grant  grant COUNT leases of one day, and then only read
--   get    read one of these keys
--   watch  open a watch, whose response never ends
--
-- The last line of output has the requests per second, the median and 99th percentile of the
-- latency in milliseconds, the number of requests, and the number of errors.
local digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

-- Return the base64 encoding of a string whose length is a multiple of three.
local function base64(text)
	local out = {}
	for i = 1, #text, 3 do
		local a, b, c = text:byte(i, i + 2)
		local bits = (a * 256 + b) * 256 + c
		for shift = 3, 0, -1 do
			local at = math.floor(bits / 64 ^ shift) % 64 + 1
			out[#out + 1] = digits:sub(at, at)
		end
	end
	return table.concat(out)
end

local function value()
	local text = {}
	local state = 1
	for i = 1, 255 do
		state = state * 16807 % 2147483647
		text[i] = string.char(state % 256)
	end
	return base64(table.concat(text)) .. "AA=="
end

-- wrk discards the first request that it asks for, so that one is returned twice.
local requests, at, again = {}, -1, 1 -- again: index at which the next round starts

init = function(args)
	local kind, first, count = args[1], tonumber(args[2]), tonumber(args[3])
	local headers = { ["Content-Type"] = "application/json" }
	local text = value()
	local is_put = kind == "put" or kind == "fill"
	for i = 1, is_put and count or 1 do
		local key = base64(string.format("key-%08d", first + i - 1))
		if is_put then
			requests[i] = wrk.format("POST", "/v3/kv/put", headers,
				'{"key":"' .. key .. '","value":"' .. text .. '"}')
		elseif kind == "grant" then
			requests[i] = wrk.format("POST", "/v3/lease/grant", headers,
				'{"TTL":86400}')
		elseif kind == "get" then
			requests[i] = wrk.format("POST", "/v3/kv/range", headers, '{"key":"' .. key .. '"}')
		else
			requests[i] = wrk.format("POST", "/v3/watch", headers,
				'{"create_request":{"key":"' .. key .. '"}}')
		end
	end
	for i = 2, kind == "grant" and count or 1 do
		requests[i] = requests[1]
	end
	if kind == "fill" or kind == "grant" then
		again = count + 1
		requests[again] = wrk.format("POST", "/v3/kv/range", headers, '{"key":"a2V5"}')
	end
end

request = function()
	at = at == #requests and again or at + 1
	return requests[math.max(at, 1)]
end

done = function(summary, latency)
	local e = summary.errors
	io.write(string.format("%.0f %.3f %.3f %d %d\n", summary.requests / summary.duration * 1e6,
		latency:percentile(50) / 1000, latency:percentile(99) / 1000, summary.requests,
		e.connect + e.read + e.write + e.status + e.timeout))
end
