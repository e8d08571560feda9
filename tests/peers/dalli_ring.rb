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
ring = Dalli::Ring.new(servers, threadsafe: false)
$stdin.each_line(chomp: true) { |key| puts ring.server_for_key(key).name }
