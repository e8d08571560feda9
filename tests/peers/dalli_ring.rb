# Prints the server that Dalli chooses for each key on standard input.
#
#	ruby dalli_ring.rb HOST:PORT,WEIGHT,STATE... <keys
require 'dalli'

# Dalli::Ring asks its servers only for these three things.
Server = Struct.new(:name, :weight, :state) do
  def alive?
    state == 'up'
  end
end

servers = ARGV.map { |word| word.split(',') }.map { |n, w, s| Server.new(n, w.to_i, s) }
# Dalli 3.2 also takes a class, with which it would create each server.
factory = Class.new { def self.new(server, _options) = server }
arguments = Dalli::Ring.instance_method(:initialize).arity == 3 ? [servers, factory] : [servers]
ring = Dalli::Ring.new(*arguments, { threadsafe: false })
$stdin.each_line(chomp: true) { |key| puts ring.server_for_key(key).name }
